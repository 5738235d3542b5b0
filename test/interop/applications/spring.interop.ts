/** The manual's Spring example. Its control is spring-control.long.ts. */
import { onApache } from '../../helpers/interop/harness.ts';
import { applicationTest } from './maven-application.ts';
import { springScenario } from './spring-scenario.ts';

const target = onApache ? 'ZooKeeper' : 'Picket';
applicationTest('the Spring example', 'docs/examples/spring', target, springScenario);
