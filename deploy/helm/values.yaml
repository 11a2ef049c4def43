# Three Troupe nodes with replicated JetStream, for the chart nats/nats. docs/guides/container.md has the steps.
container:
  image:
    fullImageName: registry.example/troupe:latest   # yours, built from deploy/Dockerfile
  merge:
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: { drop: [ALL] }

config:
  cluster: { enabled: true, replicas: 3 }
  jetstream:
    enabled: true
    fileStore:
      pvc: { size: 10Gi }
      maxSize: 7Gi   # the Raft log, compaction and the quarantine need room beside the messages

podTemplate:
  # One pod to a machine where there are enough: two replicas on one machine fail together.
  topologySpreadConstraints:
    kubernetes.io/hostname: { maxSkew: 1, whenUnsatisfiable: DoNotSchedule }
  merge:
    spec:
      # One user for both containers, so that the reloader may signal the server.
      securityContext: { runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch }
