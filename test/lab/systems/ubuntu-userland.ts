import { architecture } from '../releases/versions.ts'
import type { System } from './root-tarball.ts'

/** Ubuntu 26.04 has uutils in place of coreutils, except for three programs, and sudo-rs in place of sudo. */
export const ubuntuUserland: Omit<System, 'packages'> = {
  suite: 'trixie',
  architecture,
  fromSid: ['rust-coreutils', 'sudo-rs'],
  script: `for path in $(dpkg -L coreutils | grep -E '/s?bin/.' | grep -vE '/(cp|mv|rm)$'); do
    other=/usr/lib/cargo/bin/coreutils/\${path##*/}
    [ ! -e "$other" ] || ln -sf "$other" "$path"
  done
  ln -sf /usr/lib/cargo/bin/sudo /usr/bin/sudo
  date --version | grep -q uutils
  test -u /usr/bin/sudo
  rm -f /etc/sudoers-rs
  printf '%s\\n' 'Defaults secure_path="/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"' 'Defaults use_pty' \\
    'root ALL=(ALL:ALL) ALL' '%sudo ALL=(ALL:ALL) ALL' '@includedir /etc/sudoers.d' >/etc/sudoers`,
}
