// Adds 20 to a shared counter. However many copies run at once, no increment is lost.
import { connect } from 'picket-zk';

const zk = await connect();
const counter = zk.node('/examples/counter');
await counter.update((old = '0') => old); // creates it if it is missing

for (let i = 0; i < 20; i += 1) {
  await zk.lock('/examples/counter-lock', async (lock) => {
    const next = Number((await counter.get())?.value) + 1;
    // The guard rejects the write if this process was paused and has lost the lock.
    await zk.transaction().guard(lock).set(counter.path, String(next)).commit();
    console.log(`counted ${next} with token ${lock.token}`);
  });
}
await zk.close();
