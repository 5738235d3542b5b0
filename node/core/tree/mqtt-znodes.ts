/** What the MQTT bridge writes below /zookeeper as a client, and the address that it does so from. */

export const RECEIPTS_PATH = '/zookeeper/mqtt-receipts';
/**
 * The `ip` identity of all MQTT clients, because a message does not name its sender. No other
 * client can have the broadcast address: no TCP connection uses it, and HTTP callers behind a proxy
 * get 0.0.0.0.
 */
export const SENDER_ADDRESS = '255.255.255.255';
