/** The default of `tls.leafDays`, with which a cluster needs no renewal for ten years. */
export const longLeafDays = 3650

/** The default of `tls.leafDays` with a signer, as few CAs of companies sign for longer. */
export const signerLeafDays = 365

/** The default of `tls.caYears`. It leaves time for one renewal of full length. */
export const defaultCaYears = 20
