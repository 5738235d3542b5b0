package example;

import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.gateway.event.RefreshRoutesEvent;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** Forwards /SERVICE/PATH to an instance of any registered service; see application.yml. */
@EnableAutoConfiguration
@EnableScheduling
public class Gateway {
  private final ApplicationEventPublisher events;

  Gateway(ApplicationEventPublisher events) {
    this.events = events;
  }

  /**
   * Spring reloads the routes after each change of an instance, but keeps whichever result arrives
   * last. If that is an outdated one, a service would answer 404 until the next change.
   */
  @Scheduled(initialDelay = 10_000, fixedDelay = 10_000)
  void refreshRoutes() {
    events.publishEvent(new RefreshRoutesEvent(this));
  }
}
