# Add to .gitlab-ci.yml, and create a pipeline schedule with the pattern 17 3 * * *. The repository also has:
# - the package of etcd-deploy from `npm pack`, and known_hosts
# - inventory.ts with
#     ssh: { user: 'deploy', key: process.env.DEPLOY_KEY_FILE ?? '~/.ssh/id_ed25519', knownHosts: './known_hosts' },
#     state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } },
# Its protected variables are DEPLOY_KEY_FILE, of the type File, with the private SSH key and a final line break, and ETCD_STATE_PASSPHRASE.
maintain:
  # The runner must reach the hosts by SSH.
  image: node:26
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  resource_group: etcd
  script:
    - npm install -g ./etcd-deploy-*.tgz
    - chmod 600 "$DEPLOY_KEY_FILE"
    - etcd-deploy maintain --every 1d
  after_script:
    - rm -rf pki
