/*
 * partition_rules.h
 *	  Gives a new partition its conflict handler and its merges.
 */
#ifndef RP_SCHEMA_SEND_PARTITION_RULES_H
#define RP_SCHEMA_SEND_PARTITION_RULES_H

#include "postgres.h"

#include "storage/lockdefs.h"

#include "schema/send/outgoing.h"

/* Set the rules of the tables that a command has made partitions, or has detached. */
void rp_partition_rules_follow(const RpOutgoing *command);
/*
 * Return a table and its partitions of all levels, without those that can never be replicated. The
 * partitions are locked in `mode`.
 */
List *rp_rule_tree(Oid table, LOCKMODE mode);

#endif /* RP_SCHEMA_SEND_PARTITION_RULES_H */
