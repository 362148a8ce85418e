export const restoreName = 'snapshot restore'
export const replaceName = 'snapshot restore --replace'
export const recoverName = 'recover'
