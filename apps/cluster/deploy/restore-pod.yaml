# Mounts the volume of a stopped node, so that restored data can be copied to it. Replace POD with a name such as synod-0.
apiVersion: v1
kind: Pod
metadata: { name: restore }
spec:
  terminationGracePeriodSeconds: 0
  securityContext: { runAsNonRoot: true, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
  containers:
    - name: restore
      image: synod
      command: [sleep, infinity]
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
      volumeMounts: [{ name: data, mountPath: /var/lib/synod }]
  volumes: [{ name: data, persistentVolumeClaim: { claimName: data-POD } }]
