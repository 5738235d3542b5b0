// `node greeter.mjs NAME` starts an HTTP server and registers it.
// `node greeter.mjs` calls the registered servers in turn.
import http from 'node:http';
import { connect } from 'picket-zk';

const zk = await connect();
const [name] = process.argv.slice(2);

if (name === undefined) {
  const greeters = await zk.service('greeter');
  for (let i = 0; i < 4; i += 1) {
    const response = await greeters.use(({ url }) => fetch(url));
    console.log(await response.text());
  }
  await zk.close();
} else {
  const address = '127.0.0.1'; // on a cluster, the board's name
  const server = http.createServer((_request, response) => response.end(`Hello from ${name}`));
  await new Promise((resolve) => server.listen(0, address, () => resolve(null)));
  const { port } = Object(server.address());
  await zk.register('greeter', { address, port }, { id: name });
  console.log(`${name} is registered on port ${port}`);
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.once(signal, () => zk.close().then(() => server.close()));
  }
}
