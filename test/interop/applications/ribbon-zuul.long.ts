/** The Spring scenario with the predecessors of LoadBalancer and Gateway. */
import { applicationTest } from './maven-application.ts';
import { springScenario } from './spring-scenario.ts';

for (const target of ['Picket', 'ZooKeeper'] as const) {
  applicationTest('Ribbon and Zuul', 'test/interop/programs/netflix', target, springScenario);
}
