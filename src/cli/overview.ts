import type { CommandUnknownOpts } from '@commander-js/extra-typings'

/** The commands of `etcd-deploy --help` and of the reference, in the groups of the manual. Each summary fits in one line of 80 columns. */
const groups: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Start: {
    init: 'create an inventory, and test its hosts',
    adopt: 'take over a running etcd that another tool has set up',
    check: 'measure whether disks, network and hardware suit etcd',
    plan: 'show the changes that up would make',
    up: 'create the cluster, or change it to match the inventory',
  },
  Operate: {
    status: 'show the health, alarms and drift of every member',
    maintain: 'do all that is due, such as renewals: for a nightly job',
    member: 'list, add, remove and replace members',
    upgrade: 'upgrade or downgrade etcd, one member at a time',
    'change-ip': 'change the addresses, ports or DNS names of members',
    'rotate-certs': 'renew the certificates, or replace the CA, without downtime',
    certs: 'list, issue, export and revoke certificates; import a CA',
    tls: 'enable TLS, or admit only members at the peer port',
    auth: 'list users and roles, and turn authentication on or off',
    endpoints: 'print the client URLs, or the settings of a client program',
    backup: 'list, start and fetch the backups on the hosts',
    state: 'share pki/ through the hosts, or take over a lost controller',
    monitoring: 'write alerts for Prometheus and a dashboard for Grafana',
    logs: 'show the journal of the etcd service',
    history: 'show who has changed the cluster, and when',
    exec: 'run a shell command on the hosts',
    run: 'run your own playbook',
    restart: 'restart the members one at a time',
    stop: 'stop the cluster, or some members',
    start: 'start all stopped members',
    down: 'remove the cluster from its hosts, and keep its data',
  },
  Emergencies: {
    keys: 'show how keys have changed, and undo a deletion',
    snapshot: 'save, verify and restore snapshots',
    recover: 'form a new cluster after permanent quorum loss',
    space: 'show the size of the databases, or free space',
  },
  Reference: {
    inventory: 'show the effective inventory, with all defaults',
    completion: 'print a script for completion in bash, zsh or fish',
    help: 'show the options and examples of a command',
  },
}

export interface CommandGroup {
  title: string
  commands: { command: CommandUnknownOpts; summary: string }[]
}

/** A command that the table lacks comes last, with its whole description. */
export function commandGroups(commands: readonly CommandUnknownOpts[]): CommandGroup[] {
  const listed = Object.entries(groups).map(([title, summaries]) => ({
    title,
    commands: Object.entries(summaries).flatMap(([name, summary]) =>
      commands.filter((command) => command.name() === name).map((command) => ({ command, summary })),
    ),
  }))
  const others = commands
    .filter((command) => !Object.values(groups).some((summaries) => Object.hasOwn(summaries, command.name())))
    .map((command) => ({ command, summary: command.description() }))
  return [...listed, { title: 'Other', commands: others }].filter((group) => group.commands.length > 0)
}

/** Call it after all commands are declared: later ones would inherit this form of the help. */
export function showInGroups(root: CommandUnknownOpts): void {
  root.configureHelp({
    subcommandTerm: (command) => command.name(),
    formatHelp(command, help) {
      const width = help.padWidth(command, help)
      const item = (term: string, text: string): string => help.formatItem(term, width, text, help)
      const commands = commandGroups(help.visibleCommands(command)).flatMap((group) => [
        `${group.title}:`,
        ...group.commands.map((each) => item(each.command.name(), each.summary)),
        '',
      ])
      const options = help.visibleOptions(command).map(({ flags, description }) => item(flags, description))
      const usage = `Usage: ${command.name()} <command> [options]`
      return [usage, '', command.description(), '', ...commands, 'Options:', ...options, ''].join('\n')
    },
  })
}
