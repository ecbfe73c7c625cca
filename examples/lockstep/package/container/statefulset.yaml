# Three nodes with one command line: see docs/operating/containers.md. First make the Secret `lockstep`.
apiVersion: v1
kind: Service
metadata:
  name: lockstep
spec:
  clusterIP: None
  ipFamilyPolicy: PreferDualStack
  # No pod is ready before the pods have found each other by these names.
  publishNotReadyAddresses: true
  selector:
    app: lockstep
  ports:
    - name: nodes
      port: 8001
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockstep
spec:
  serviceName: lockstep
  replicas: 3
  # A new cluster needs all three pods. By default, the second would wait for the first to be ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: lockstep
  template:
    metadata:
      labels:
        app: lockstep
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # By default, each start changes the permissions of all files, and the node would replicate that.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: lockstep
      containers:
        - name: lockstep
          image: lockstep:0.7.0  # put your registry in front
          imagePullPolicy: IfNotPresent
          # 0.0.0.0 would miss pods with only IPv6, and [::] fails on a kernel without it. Brackets suit IPv4 too.
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          args:
            - run
            - /data/files
            - --state=/data/state
            - --listen=[$(POD_IP)]:8001
            - --metrics=[$(POD_IP)]:9001
            - --secret=/run/secrets/lockstep/secret
            - --cluster=lockstep-0.lockstep,lockstep-1.lockstep,lockstep-2.lockstep
          ports:
            - name: nodes
              containerPort: 8001
            - name: metrics
              containerPort: 9001
          # A pod is ready once it votes and has the files, so the next one may go.
          # Do not use it for liveness: it also fails on a sound node that waits for the others.
          readinessProbe:
            httpGet:
              path: /readyz
              port: 9001
            periodSeconds: 2
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secret
              mountPath: /run/secrets/lockstep
              readOnly: true
      volumes:
        - name: secret
          secret:
            secretName: lockstep
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
---
# The budget limits evictions, but no rolling update. Change the pod template only while all pods are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lockstep
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: lockstep
