/** A user error in `picket certs`. The message names the cause and the remedy. */
export class CertsError extends Error {}
