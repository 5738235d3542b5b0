// Runs a job once a second in exactly one process. Stop that process, and another takes over.
// Change the job while it runs: picket set /examples/job 'feed the cat'
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, isError } from 'picket-zk';

const zk = await connect();
// Closing the client stops the job and resigns. After a crash, the others wait for session expiry.
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => zk.close());
const job = await zk.cache('/examples/job');

while (zk.state !== 'closed') {
  console.log('standing by');
  try {
    await zk.lead('/examples/scheduler', { id: `process ${process.pid}` }, async (term) => {
      while (term.isHeld) {
        console.log(`running: ${job.get('/examples/job')?.text() ?? 'water the plants'}`);
        await sleep(1000, null, { signal: term.signal });
      }
    });
  } catch (error) {
    if (!isError(error, 'LockLost', 'Closed')) throw error;
  }
}
