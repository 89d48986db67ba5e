#!/usr/bin/env bash
# Builds the image, installs the operator and a store, and appends an event from a pod.
#
# All checks come before the first change. Each call names the context, so another shell may switch
# contexts meanwhile. The script must run on Bash 3.2, which macOS has.
set -euo pipefail
cd "$(dirname "$0")/../.."

NAMESPACE=stores
USAGE='Usage: charts/first-steps/install.sh [--context NAME] [--registry HOST/PATH] [--storage-class NAME]

  --context        the context of kubectl; default: the current context, if it is local
  --registry       push the image there; not needed for a local cluster
  --storage-class  the class of the volumes; default: the default class'

fail() {
  echo "install.sh: $*" >&2
  exit 1
}

# kubectl ends with an ordinary failure when it is interrupted.
trap 'echo "install.sh: interrupted; run this command again to go on" >&2; exit 130' INT

need() {
  command -v "$1" >/dev/null || fail "the program $1 is missing; install it, or add it to the PATH"
}

# Prints a command as one would type it, and runs it.
run() {
  local word line=+
  for word in "$@"; do
    case $word in *[!-[:alnum:]_./:=,@]*) word="'$word'" ;; esac
    line+=" $word"
  done
  echo "$line" >&2
  "$@"
}

kube() { run kubectl --context "$context" --namespace "$NAMESPACE" "$@"; }
get() { kube get --request-timeout 30s --ignore-not-found "$@"; }

# Sets `context`, `registry` and `storage_class`.
read_flags() {
  context='' registry='' storage_class=''
  while (($# > 0)); do
    case $1 in --*=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" ;; esac
    case $1 in
      --context) context=${2-} ;;
      --registry) registry=${2-} ;;
      --storage-class) storage_class=${2-} ;;
      -h | --help) echo "$USAGE" && exit ;;
      *) fail "unknown argument $1"$'\n'"$USAGE" ;;
    esac
    [[ ${2-} == [!-]* ]] || fail "$1 needs a value"
    shift 2
  done
}

# Sets `context`, and `provider` to the program that made the cluster, if that is known.
choose_context() {
  local passed=$context cluster
  local this_machine='^https://(127\.0\.0\.1|0\.0\.0\.0|\[::1\]|localhost|(host|kubernetes)\.docker\.internal):'
  if [[ -z $context ]]; then
    context=$(run kubectl config current-context) || fail 'kubectl has no context; start a cluster, or pass --context'
  fi
  echo "Context: $context" >&2
  cluster=$(kube config view --minify --output 'jsonpath={..server} {..extension.provider}')
  # The context of minikube can have any name, and its address is that of a virtual network.
  if [[ $cluster == *' minikube.sigs.k8s.io'* ]]; then
    provider=minikube
    return
  fi
  case $context in
    kind-* | k3d-*) provider=${context%%-*} ;;
    docker-desktop | orbstack | rancher-desktop | colima | colima-*) provider=docker ;;
    *) provider='' ;;
  esac
  # The address alone proves nothing, because a tunnel to a remote cluster begins on this machine.
  if [[ -z $passed && ! ($provider && $cluster =~ $this_machine) ]]; then
    fail "the context $context is not a local kind, minikube, k3d, Docker Desktop, Rancher Desktop, OrbStack or Colima;" \
      "to change it, pass --context $context --registry HOST/PATH"
  fi
}

check_programs() {
  if [[ -z $registry ]]; then
    [[ $provider ]] || fail "the nodes of $context must pull the image from a registry; pass --registry HOST/PATH"
    need "$provider"
  fi
  need docker
  need helm
  [[ $(run helm upgrade --help) == *--reset-then-reuse-values* ]] || fail 'helm is too old; install 3.14 or later'
}

check_storage_class() {
  local classes is_default='.metadata.annotations.storageclass\.kubernetes\.io/is-default-class'
  classes=$(get storageclasses --output "jsonpath={range .items[*]} {.metadata.name}={$is_default}{end}")
  if [[ $storage_class ]]; then
    [[ " $classes" == *" $storage_class="* ]] || fail "$context has no storage class $storage_class"
  elif [[ $classes != *=true* ]]; then
    fail "$context has no default storage class; pass --storage-class with a name from: kubectl get storageclasses"
  fi
}

check_nodes() {
  local runtimes classes class='@.metadata.annotations.storageclass\.kubernetes\.io/is-default-class=="true"'
  runtimes=$(get nodes --output 'jsonpath={.items[*].status.nodeInfo.containerRuntimeVersion}')
  # Only Docker Desktop also shares its images with nodes that run containerd.
  if [[ -z $registry && $provider == docker && $context != docker-desktop && $runtimes != docker://* ]]; then
    fail "$context does not run its pods with Docker, so it cannot see the image;" \
      'switch its container engine to Docker, or pass --registry HOST/PATH'
  fi
  [[ $provider == minikube && $runtimes == *' '* ]] || return 0
  [[ -z $storage_class ]] || class="@.metadata.name==\"$storage_class\""
  classes=$(get storageclasses --output "jsonpath={.items[?($class)].provisioner}")
  if [[ $classes == k8s.io/minikube-hostpath ]]; then
    fail "the volumes of minikube's own storage class work on only one node; run" \
      "\"minikube addons enable csi-hostpath-driver --profile $context\", and pass --storage-class csi-hostpath-sc"
  fi
}

# The script must not replace the values of another installation, or advise deleting its data.
check_ownership() {
  local found advice='use Helm instead, as docs/operating/kubernetes.md shows'
  found=$(get crd graveyarclusters.graveyar.dev \
    --output 'jsonpath={.kind}={.metadata.annotations.meta\.helm\.sh/release-namespace}')
  [[ -z $found || $found == *="$NAMESPACE" ]] || fail "$context has the CRDs of another operator; $advice"
  found=$(get namespace "$NAMESPACE" --output 'jsonpath={.kind}={.metadata.labels.graveyar\.dev/first-steps}')
  [[ -z $found || $found == *=true ]] || fail "this script did not create the namespace $NAMESPACE; $advice"
}

# Sets `repository` and `tag`. The tag follows the content, so only a changed image restarts pods.
build_image() {
  local architecture id built=graveyar_db:first-steps
  architecture=$(get nodes --output 'jsonpath={.items[0].status.nodeInfo.architecture}')
  [[ $architecture ]] || fail "$context has no node"
  # An attestation would give each build another id.
  run env BUILDX_NO_DEFAULT_ATTESTATIONS=1 docker build --platform "linux/$architecture" --tag "$built" .
  id=$(run docker image inspect --format '{{.Id}}' "$built")
  id=${id#sha256:}
  # Podman would complete a short name with localhost, and Kubernetes with Docker Hub.
  repository=${registry:-docker.io/library}
  repository=${repository%/}/graveyar_db
  tag=build-${id:0:12}
  run docker tag "$built" "$repository:$tag"
}

deliver_image() {
  if [[ $registry ]]; then
    run docker push "$repository:$tag"
    return
  fi
  case $provider in
    kind) run kind load docker-image "$repository:$tag" --name "${context#kind-}" ;;
    # In its default mode, k3d reports success after a failed import.
    k3d) run k3d image import "$repository:$tag" --cluster "${context#k3d-}" --mode direct ;;
    minikube) run minikube image load "$repository:$tag" --profile "$context" ;;
    docker) echo "$context shares its images with its cluster." ;;
  esac
}

# Creates the Secret $1 unless it exists. Its random value begins with $2, and is never printed.
create_secret() {
  local found random
  found=$(get secret "$1" --output name)
  [[ -z $found ]] || return 0
  random=$(head -c 32 /dev/urandom | base64)
  printf %s "${2-}$random" | kube create secret generic "$1" --from-file secret=/dev/stdin
}

# Hides the notes of the chart, whose commands do not name the context.
install_chart() {
  run helm --kube-context "$context" --namespace "$NAMESPACE" upgrade --install "$@" \
    --reset-then-reuse-values --set-string "image.repository=$repository,image.tag=$tag" >/dev/null
}

not_ready() {
  get pods,persistentvolumeclaims
  get events --field-selector type=Warning
  fail "$1 is not ready; remove the cause that is shown above, and run this command again"
}

install_store() {
  local found values=--values=charts/first-steps/values.yaml
  kube apply --filename - <<END
apiVersion: v1
kind: Namespace
metadata: { name: $NAMESPACE, labels: { graveyar.dev/first-steps: 'true' } }
END
  create_secret webhook-key
  create_secret invoicer-webhook whsec_
  # Helm does not wait, because an interrupted wait can leave a release that refuses upgrades.
  install_chart graveyar-db-operator charts/graveyar-db-operator
  kube rollout status deployment/graveyar-db-operator --timeout 5m || not_ready 'the operator'
  # Given again, the lists of that file would replace the users that were added since.
  found=$(get graveyarcluster my-store --output name)
  [[ -z $found ]] || values=''
  install_chart my-store charts/graveyar-db ${values:+"$values"} \
    ${storage_class:+"--set-string=storage.storageClassName=$storage_class"}
  kube wait --for condition=Ready graveyarcluster/my-store graveyaruser/my-app --timeout 10m || not_ready 'the store'
}

append_and_read() {
  run sed "s|IMAGE|$repository:$tag|" charts/first-steps/my-app.yaml | kube apply --filename -
  kube rollout status deployment/my-app --timeout 5m || not_ready 'the pod of my-app'
  kube exec deployment/my-app -- graveyar append orders-1 --type order-placed --data '{"total":10}' --timeout 60s
  kube exec deployment/my-app -- graveyar read orders-1 --timeout 60s
}

print_next_steps() {
  local kubectl="kubectl --context $context" helm="helm --kube-context $context"
  cat <<END

The store is ready. docs/operating/kubernetes/first-steps.md has the next steps.

To open the page at https://localhost:4001/, print the password of admin, and forward the port:

  $kubectl -n $NAMESPACE get secret my-store-admin -o go-template='{{.data.password | base64decode | println}}'
  $kubectl -n $NAMESPACE port-forward service/my-store-peers 4001

To remove everything with all events (the last command also deletes the stores of other namespaces):

  $helm -n $NAMESPACE uninstall invoicer my-store graveyar-db-operator --ignore-not-found --wait
  $kubectl delete namespace $NAMESPACE
  $kubectl delete crd -l app.kubernetes.io/name=graveyar-db-operator
END
}

read_flags "$@"
need kubectl
choose_context
check_programs
check_storage_class
check_nodes
check_ownership
build_image
deliver_image
install_store
append_and_read
print_next_steps
