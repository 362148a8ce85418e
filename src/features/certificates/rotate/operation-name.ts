export const rotationName = 'rotate-certs --ca'
