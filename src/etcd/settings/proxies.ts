/**
 * Variables with which a host can set a proxy for all programs. Go reads http_proxy, https_proxy and no_proxy in upper
 * and lower case, so etcd and etcdctl would connect to members through the proxy. all_proxy is removed too, as other
 * programs read it.
 */
export const proxyVariables = ['http_proxy', 'https_proxy', 'all_proxy', 'no_proxy'].flatMap((name) => [
  name.toUpperCase(),
  name,
])
