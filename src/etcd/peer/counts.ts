/** Traffic counters for one peer, exported as metrics. They restart when the peer's URLs change. */
export class PeerCounts {
  /** Bytes of encoded messages, excluding gRPC and HTTP/2 framing. */
  sentBytes = 0;
  receivedBytes = 0;
  /** Failed or broken connections, and batches dropped because the send queue was full. */
  sendFailures = 0;
  snapshotsSent = 0;
  snapshotSendFailures = 0;
  snapshotsInFlight = 0;
  snapshotsReceived = 0;
  snapshotReceiveFailures = 0;
}
