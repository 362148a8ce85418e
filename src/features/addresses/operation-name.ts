export const operationName = 'change-ip'
