/** A workaround that every MQTT.js broker connection needs. */

/** For `transformWsUrl`: MQTT.js builds a WebSocket URL without the brackets of an IPv6 address. */
export function withIpv6Brackets(url: string): string {
  return url.replace(/^(wss?:\/\/)([0-9a-f.]*:[0-9a-f:.]*)(:\d+\/)/i, '$1[$2]$3');
}
