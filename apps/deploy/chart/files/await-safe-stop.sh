# The preStop hook of a node's container. Kubernetes sends SIGTERM when this script ends, however it ends.
#
# The script waits until every region and the scheduler keep a majority without this node, for at most $1 seconds. It gives up after a
# minute without a verdict: the cluster is then down already or is being uninstalled, or this node has never joined it.
began=$(date +%s)
judged=$began
while true; do
  verdict=$(flotilla --user node --scheduler "$FLOTILLA_JOIN" --json store safe-to-stop "$FLOTILLA_ADVERTISE" 2>&1) && exit 0
  now=$(date +%s)
  case $verdict in *'"safe":false'*) judged=$now ;; esac
  if [ $((now - began)) -ge "$1" ] || [ $((now - judged)) -ge 60 ]; then
    echo "the node stops, although that is not known to be safe: $verdict" >&2
    exit 1
  fi
  sleep 2
done
