/** Decides where a device's redirect leads. Only a change from HTTP to HTTPS is followed. */
import { sanitize } from './device-response.ts';
import { RelayError } from './relay.ts';

/**
 * Returns `url` with HTTPS and the port of `location`. It keeps its host, whichever one `location`
 * names: another host must get neither the password nor the command. Throws a RelayError for any
 * other redirect.
 */
export function followRedirect(url: string, location: string): string {
  const from = new URL(url);
  const to = URL.canParse(location, url) ? new URL(location, url) : undefined;
  // A device behind a forwarded port names its own port 443, where the router has something else.
  const isForwarded = from.port !== '' && to?.port === '';
  if (from.protocol === 'http:' && to?.protocol === 'https:' && !isForwarded) {
    const port = to.port === '' ? '' : `:${to.port}`;
    return `https://${from.hostname}${port}${from.pathname.replace(/\/$/, '')}`;
  }
  // The rest of the location may repeat a password from the query.
  const target = to === undefined ? 'an invalid URL' : sanitize(`${to.origin}${to.pathname}`);
  throw new RelayError(`${url} redirects to ${target}; set url=… to the device's own address`);
}
