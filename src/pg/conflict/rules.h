/*
 * rules.h
 *	  The rules that are in force for each table, and how this node changes one.
 */
#ifndef RP_CONFLICT_RULES_H
#define RP_CONFLICT_RULES_H

#include "postgres.h"

#include "storage/lockdefs.h"
#include "utils/hsearch.h"

#include "conflict/handlers_catalog.h"

/* A table's conflict handler, or the merge of a column. Only column, setting and function count. */
typedef RpHandlerRow RpRule;

/* The rules of all tables. */
typedef struct RpRules
{
	RpNode *node;
	HTAB *tables;
} RpRules;

/* Read the rules into CurrentMemoryContext. They stay true for the tables that are locked. */
RpRules rp_rules_read(RpNode *node);
/* Return the rules of a table, without by_statement and none: RpRule *. */
List *rp_rules_of(const RpRules *rules, Oid relid);
/* Return the rule in such a list for a column, or the handler for "". NULL means the default. */
RpRule *rp_rule_find(const List *list, const char *column);
/* Return whether a table with this list of rules follows `rule`, which may be a default. */
bool rp_rule_holds(const List *list, const RpRule *rule);
/* Return the lock that a table needs to get a rule. */
LOCKMODE rp_rule_lock_mode(const RpRule *rule);
/*
 * Give one table a rule on all nodes, or raise an ERROR if it cannot have it. Return false if the
 * table has the rule already. The caller has checked the privileges. function is the one that the
 * user has named, or InvalidOid to look it up by the rule.
 */
bool rp_rule_set(RpRules *rules, Oid relid, const RpRule *rule, Oid function);

#endif /* RP_CONFLICT_RULES_H */
