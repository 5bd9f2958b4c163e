"""The metrics of the cluster bus that leaders and workers share."""

from hearth.net.cluster.bus.subscriber import Subscriber
from hearth.util.metrics import Metrics


def register_bus_metrics(metrics: Metrics, subscriber: Subscriber) -> None:
    """Register what a process receives from the broker."""
    metrics.register("hearth_bus_received_bytes_total", "counter", "Bytes received from the bus.",
                 lambda: subscriber.received_bytes)  # fmt: skip
    metrics.register("hearth_bus_topics", "gauge", "Followed bus topics.",
                 lambda: len(subscriber))  # fmt: skip
    metrics.register("hearth_bus_losses_total", "counter", "Gaps that no stream could fill.",
                 lambda: subscriber.losses)  # fmt: skip
