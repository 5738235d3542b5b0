/** A failed name lookup, with the fields of the errors of `dns.lookup`. */

export class LookupError extends Error {
  /** `ENOTFOUND`: nothing has the name. `EAI_AGAIN`: unknown, because the lookup did not finish. */
  readonly code: 'ENOTFOUND' | 'EAI_AGAIN';
  readonly syscall = 'getaddrinfo';
  readonly hostname: string;

  constructor(hostname: string, code: LookupError['code'], reason: string) {
    super(`cannot resolve ${hostname}: ${reason} (${code})`);
    this.code = code;
    this.hostname = hostname;
  }

  /** If so, the failure is no evidence that the host is off. */
  get isUnfinished(): boolean {
    return this.code === 'EAI_AGAIN';
  }
}

export const NO_DNS_RESPONSE = 'the DNS server does not respond';
