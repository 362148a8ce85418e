/** An `import` of node:http would read all its exports, and the one for WebSockets loads a whole HTTP client. */
export const { request } = process.getBuiltinModule('node:http')
