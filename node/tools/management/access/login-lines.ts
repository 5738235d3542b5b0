/** Shows how each kind of client logs in as a user. */

/** The lines do not contain the password. */
export function loginLines(name: string): string[] {
  const login = `${name}:PASSWORD`;
  return [
    `Picket's commands and library read ${login} from a private file:`,
    '  export PICKET_SASL_FILE=FILE',
    'Other clients use a digest login, which is sent in clear text without TLS:',
    `  kazoo    KazooClient(hosts, auth_data=[("digest", "${login}")])`,
    `  Curator  builder.authorization("digest", "${login}".getBytes())`,
    `  Java     zooKeeper.addAuthInfo("digest", "${login}".getBytes())`,
    `  zkCli    addauth digest ${login}`,
  ];
}
