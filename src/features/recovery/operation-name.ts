export const operationName = 'recover'
