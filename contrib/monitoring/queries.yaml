# Metrics of a replp2p node, for prometheus-postgres-exporter: --extend.query-path=queries.yaml.
# The exporter connects to the node's database, as a role with pg_monitor.
#
# A member that has taken the place of a former one can have its name. The exporter reports nothing at all if
# two series have the same labels, hence GROUP BY.

# What health() finds on all nodes, as this one has heard it. Everything that is OK has no series.
replp2p_health:
  query: |
    SELECT node_name, check_name, status, count(*) AS findings,
           coalesce(extract(epoch FROM now() - min(since)), 0) AS age_seconds
    FROM replp2p.health() WHERE status <> 'OK' GROUP BY 1, 2, 3
  master: true
  metrics:
    - node_name:
        usage: "LABEL"
        description: "Node that has found it, or the member that is unreachable"
    - check_name:
        usage: "LABEL"
        description: "Check, as in monitoring.md"
    - status:
        usage: "LABEL"
        description: "CRITICAL, WARNING or UNKNOWN"
    - findings:
        usage: "GAUGE"
        description: "Number of findings of the check"
    - age_seconds:
        usage: "GAUGE"
        description: "Age of the oldest of them"

replp2p_member:
  query: |
    SELECT node_name, state, count(*) AS nodes FROM replp2p.stat_members
    WHERE state NOT IN ('left', 'evicted') GROUP BY 1, 2
  master: true
  metrics:
    - node_name:
        usage: "LABEL"
        description: "Member of the group"
    - state:
        usage: "LABEL"
        description: "Its state, as this node sees it"
    - nodes:
        usage: "GAUGE"
        description: "Number of members of this name in this state"

replp2p_leader:
  query: |
    SELECT (count(term) > 0)::int AS enabled, count(*) FILTER (WHERE leader) AS known,
           replp2p.is_leader()::int AS self, coalesce(max(term), 0) AS term, count(*) FILTER (WHERE voter) AS voters
    FROM replp2p.stat_members HAVING count(*) > 0
  master: true
  metrics:
    - enabled:
        usage: "GAUGE"
        description: "1 if the group is to have a leader"
    - known:
        usage: "GAUGE"
        description: "1 if this node knows a leader now"
    - self:
        usage: "GAUGE"
        description: "1 if this node leads"
    - term:
        usage: "GAUGE"
        description: "Number of the latest term, which rises with each election"
    - voters:
        usage: "GAUGE"
        description: "Number of voters"

replp2p_lag:
  query: |
    SELECT origin, sum(lag_transactions) AS transactions, extract(epoch FROM max(lag)) AS seconds,
           sum(transactions_applied) AS transactions_applied_total, sum(changes_applied) AS changes_applied_total,
           sum(conflicts) AS conflicts_total
    FROM replp2p.stat_lag GROUP BY 1
  master: true
  metrics:
    - origin:
        usage: "LABEL"
        description: "Node that has written the changes"
    - transactions:
        usage: "GAUGE"
        description: "Transactions that are not applied on this node yet"
    - seconds:
        usage: "GAUGE"
        description: "Age of the oldest of them"
    - transactions_applied_total:
        usage: "COUNTER"
        description: "Transactions applied"
    - changes_applied_total:
        usage: "COUNTER"
        description: "Changed rows applied"
    - conflicts_total:
        usage: "COUNTER"
        description: "Conflicts found"

replp2p_capture:
  query: |
    SELECT extract(epoch FROM lag) AS lag_seconds, captured_transactions AS transactions_total,
           captured_changes AS changes_total, skipped_changes AS skipped_changes_total
    FROM replp2p.stat_capture
  master: true
  metrics:
    - lag_seconds:
        usage: "GAUGE"
        description: "Age of the oldest commit of this node that is not captured yet"
    - transactions_total:
        usage: "COUNTER"
        description: "Transactions of this node that were captured"
    - changes_total:
        usage: "COUNTER"
        description: "Changed rows of this node that were captured"
    - skipped_changes_total:
        usage: "COUNTER"
        description: "Changes that are not replicated: the WAL lacks their old row, or it is too large"

replp2p_log:
  query: |
    SELECT origin, sum(log_bytes) AS bytes, sum(held_transactions) AS held_transactions,
           coalesce(extract(epoch FROM max(held_for)), 0) AS held_seconds
    FROM replp2p.stat_log GROUP BY 1
  master: true
  metrics:
    - origin:
        usage: "LABEL"
        description: "Node that has written the changes"
    - bytes:
        usage: "GAUGE"
        description: "Size of its change log on this node"
    - held_transactions:
        usage: "GAUGE"
        description: "Transactions that are kept because a member has not acknowledged them"
    - held_seconds:
        usage: "GAUGE"
        description: "Age of the oldest of them: how far the slowest member is behind"

replp2p_link:
  query: |
    SELECT node_name, min(connected::int) AS connected, extract(epoch FROM max(rtt)) AS rtt_seconds,
           sum(bytes_received) AS bytes_received_total, sum(errors) AS errors_total
    FROM replp2p.stat_links GROUP BY 1
  master: true
  metrics:
    - node_name:
        usage: "LABEL"
        description: "Peer"
    - connected:
        usage: "GAUGE"
        description: "1 if the link from this node to the peer is up"
    - rtt_seconds:
        usage: "GAUGE"
        description: "Average time between a request and its reply"
    - bytes_received_total:
        usage: "COUNTER"
        description: "Bytes received from the peer"
    - errors_total:
        usage: "COUNTER"
        description: "Errors of the link"

replp2p_flow:
  query: |
    SELECT node_name, delayed_transactions AS delayed_transactions_total,
           extract(epoch FROM total_delay) AS delay_seconds_total
    FROM replp2p.stat_flow
  master: true
  metrics:
    - node_name:
        usage: "LABEL"
        description: "Name of the peer"
    - delayed_transactions_total:
        usage: "COUNTER"
        description: "Transactions that flow control has delayed for the peer"
    - delay_seconds_total:
        usage: "COUNTER"
        description: "Sum of their waits"

replp2p_feed:
  query: |
    SELECT partner, direction, state, count(*) AS tables, extract(epoch FROM max(lag)) AS lag_seconds
    FROM replp2p.feeds GROUP BY 1, 2, 3
  master: true
  metrics:
    - partner:
        usage: "LABEL"
        description: "Name of the other group"
    - direction:
        usage: "LABEL"
        description: "send or receive"
    - state:
        usage: "LABEL"
        description: "As in the view feeds"
    - tables:
        usage: "GAUGE"
        description: "Number of tables whose feed is in this state"
    - lag_seconds:
        usage: "GAUGE"
        description: "Time since their last round"

replp2p_server:
  query: |
    SELECT requests_served AS requests_served_total, bytes_sent AS bytes_sent_total,
           refused_strangers AS refused_strangers_total, refused_messages AS refused_messages_total,
           refused_batches AS refused_batches_total
    FROM replp2p.stat_server
  master: true
  metrics:
    - requests_served_total:
        usage: "COUNTER"
        description: "Requests of peers that this node has answered"
    - bytes_sent_total:
        usage: "COUNTER"
        description: "Size of the replies"
    - refused_strangers_total:
        usage: "COUNTER"
        description: "Requests of strangers"
    - refused_messages_total:
        usage: "COUNTER"
        description: "Messages that were malformed, forged or repeated"
    - refused_batches_total:
        usage: "COUNTER"
        description: "Batches from peers that this node has rejected"
