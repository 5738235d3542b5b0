/** The control for spring.interop.ts: the same example and kills on ZooKeeper. */
import { applicationTest } from './maven-application.ts';
import { springScenario } from './spring-scenario.ts';

applicationTest('the Spring example', 'docs/examples/spring', 'ZooKeeper', springScenario);
