"""Each client's messages are converted to deliveries, without a broker or a worker."""
