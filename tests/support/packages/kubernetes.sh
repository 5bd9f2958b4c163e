#!/bin/sh
# Starts a Kubernetes control plane, and Traefik as its ingress controller, on the container host of
# engine.sh. They end with that host. Usage: kubernetes.sh ADDRESS TOKEN HELM_DIR KUBERNETES_DIR TRAEFIK
set -eu
address=$1 token=$2 bin=$4 work=/run/kubernetes
mkdir $work
ln -s "$3/helm" /run/bin/
# Without a kubelet, the API server can't reach into a container.
cat >/run/bin/kubectl <<END
#!/bin/sh
[ "\$1" = exec ] || exec "$bin/kubectl" "\$@"
for word; do
    shift
    [ "\$word" = -- ] || set -- "\$@" "\$word"
done
exec podman "\$@"
END
chmod +x /run/bin/kubectl

start() {
    name=${1##*/}
    "$@" >"$HOME/$name.log" 2>&1 &
}

openssl genrsa -out $work/key 2048 2>/dev/null
echo "$token,admin,1,system:masters" >$work/tokens
start "$bin/etcd" --data-dir $work/etcd
start "$bin/kube-apiserver" --etcd-servers http://127.0.0.1:2379 --cert-dir $work \
    --bind-address 127.0.0.1 --advertise-address "$address" --service-cluster-ip-range 10.43.0.0/24 \
    --service-account-key-file $work/key --service-account-signing-key-file $work/key \
    --service-account-issuer test --token-auth-file $work/tokens
server=$!
kubectl config set-cluster test --server https://127.0.0.1:6443 --insecure-skip-tls-verify
kubectl config set-credentials admin --token "$token"
kubectl config set-context test --cluster test --user admin
kubectl config use-context test
until kubectl get --raw /readyz >/dev/null 2>&1; do
    kill -0 $server || { tail "$HOME/kube-apiserver.log" && exit 1; }
    sleep 1
done

export KUBECONFIG="$HOME/.kube/config"
start "$bin/kube-controller-manager" --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
    --flex-volume-plugin-dir $work/plugins --controllers serviceaccount,statefulset,disruption,endpointslice
start "$5" --providers.kubernetesingress --entrypoints.web.address=:80 --global.checknewversion=false
