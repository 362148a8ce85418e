/**
 * Whether the user is named after the client. A user that replaces another gets a suffix: `app2` or `app-new`, but not
 * `apple`.
 */
export function isNamedAfter(user: string, client: string): boolean {
  return user.startsWith(client) && !/^\p{L}/u.test(user.slice(client.length))
}
