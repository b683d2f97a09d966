/*
 * replicated.h
 *	  Which tables can be replicated at all. Capture sends no others, and apply accepts no others.
 */
#ifndef RP_TABLES_REPLICATED_H
#define RP_TABLES_REPLICATED_H

#include "postgres.h"

#include "catalog/pg_class.h"

#include "server/compat_version.h"
#include "support/settings.h"

/* The tables of the extension whose rows are replicated. Members only ever insert into them. */
#define RP_MEMBERSHIP_LOG "membership"
#define RP_HANDLER_LOG "handler_changes"
#define RP_SCHEMA_LOG "schema_log"
#define RP_TURNS "turns"
#define RP_SENT_CLOSURES "sent_closures"
#define RP_SENT_EXEMPTIONS "sent_exemptions"
#define RP_SENT_NOTIFICATIONS "sent_notifications"
#define RP_SENT_SEQUENCE_MARKS "sent_sequence_marks"

/* A row of one of these tables is a control message (apply/write/control.c). The table gives its
 * kind. */
typedef enum RpControlKind
{
	RP_CONTROL_NONE,
	RP_CONTROL_MEMBERSHIP,
	RP_CONTROL_HANDLER_CHANGE,
	RP_CONTROL_SCHEMA_CHANGE,
	RP_CONTROL_TURN,
	RP_CONTROL_CLOSURE,
	RP_CONTROL_MARK,
	RP_CONTROL_NOTIFICATION,
	RP_CONTROL_EXEMPTION,
	RP_CONTROL_KINDS
} RpControlKind;

/* Return the kind of the control messages in a table; RP_CONTROL_NONE for any other table. */
RpControlKind rp_control_kind(const char *schema, const char *table);

/*
 * Check whether a relation can be replicated at all. Return NULL if it can, and otherwise the
 * reason as a sentence in static memory. class is the relation's pg_class row.
 * replp2p.exclude_table() is not taken into account.
 */
const char *rp_never_replicated_reason(Oid relation, Form_pg_class class);
/*
 * Check whether a relation is a system table or belongs to the extension. If so, return a sentence
 * in static memory that says which; otherwise return NULL. Unlike in rp_never_replicated_reason(),
 * the extension's replicated tables are no exception.
 */
const char *rp_system_relation_reason(Oid relation, Form_pg_class class);

/*
 * Look up the current pg_class row of relation, call rule with it, and return the result. rule is
 * rp_never_replicated_reason or rp_system_relation_reason. Return NULL if the relation does not
 * exist.
 */
const char *rp_table_refusal(Oid relation, const char *(*rule)(Oid relation, Form_pg_class class));
/*
 * Return whether the local owner of a table has the name `there`, which is the owner's name on
 * another node. Always true if replp2p.allow_different_owners is on.
 */
bool rp_owner_fits(Oid relation, const char *there);
/*
 * Raise an ERROR which says that a table has different owners on this node (role `here`) and on the
 * origin of a change (role name `there`). Do not call this if replp2p.allow_different_owners is on.
 */
pg_noreturn void rp_owner_refuse(const char *schema, const char *table, Oid here,
								 const char *there);

/*
 * Return whether the rows of a table count even if their transaction is void. Their origin has
 * acted on them, and cannot take that back. A rewind applies them, and does not copy them.
 */
static inline bool
rp_table_is_never_void(const char *schema, const char *table)
{
	return strcmp(schema, RP_SCHEMA) == 0 &&
		   (strcmp(table, RP_MEMBERSHIP_LOG) == 0 || strcmp(table, RP_TURNS) == 0);
}

#endif /* RP_TABLES_REPLICATED_H */
