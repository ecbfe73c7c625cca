# Runs one command on the volume of a stopped node: see docs/operating/containers.md.
apiVersion: v1
kind: Pod
metadata:
  name: lockstep-leave
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: lockstep
      image: lockstep:0.7.0  # put your registry in front
      imagePullPolicy: IfNotPresent
      args: [leave, /data/files]
      securityContext:
        readOnlyRootFilesystem: true
        allowPrivilegeEscalation: false
        capabilities:
          drop: [ALL]
      volumeMounts:
        - name: data
          mountPath: /data
  volumes:
    - name: data
      persistentVolumeClaim:
        # Replace NODE with the name of the stopped pod.
        claimName: data-NODE
