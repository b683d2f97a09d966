/*
 * closed_tables.h
 *	  The list of closed tables, and the messages that change it.
 *
 * All functions need a transaction. Lists of tables contain OIDs, and are in CurrentMemoryContext.
 */
#ifndef RP_SCHEMA_CLOSURE_CLOSED_TABLES_H
#define RP_SCHEMA_CLOSURE_CLOSED_TABLES_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/pg_list.h"

#include "node/subjects/closure_state.h"

/* Which of the closed tables are meant. */
typedef enum RpClosed
{
	RP_CLOSED_HERE,          /* by this node */
	RP_CLOSED_HERE_STRICTLY, /* and not only as a precaution */
	RP_CLOSED_ELSEWHERE,     /* by other nodes; the next four are among these */
	RP_CLOSED_CAUTIOUSLY,    /* as a precaution */
	RP_CLOSED_UNCONFIRMED,   /* this node has not confirmed that */
	RP_CLOSED_OWING,         /* this node has yet to send values of a new column */
	RP_CLOSED_ENFORCED       /* no write of a client may commit */
} RpClosed;

/* Return such tables, partitioned ones first. InvalidOid stands for those that this node lacks. */
List *rp_closed_tables(RpClosed which);
/* Return the name of a member that has closed a table. */
char *rp_closed_table_closing_node(Oid table);

/* Close a table and its descendants. InvalidOid stands for all replicated tables. */
void rp_closed_tables_add(Oid root, RpClosureKind kind);
/* Open the tables of this node on the other nodes, when this transaction commits. */
void rp_closed_tables_release(void);
/* The same, and here, too. */
void rp_closed_tables_open(void);
/* Return the slots of the members whose rows can still arrive for tables that this node closes. */
List *rp_closed_tables_writers(RpNode *node, const List *tables);
/* Return the slots of all other members whose rows can still arrive for any table. */
List *rp_other_writers(RpNode *node);

/* Carry out a row of replp2p.sent_closures that the member in slot `sender` has sent. */
void rp_closed_tables_receive(int sender, TupleTableSlot *row);
/* Confirm all closures. The caller has locked the unconfirmed tables against writes. */
void rp_closed_tables_confirm(void);
/* Open the tables of former members of which nothing can arrive. Return whether there were any. */
bool rp_closed_tables_abandon(RpNode *node);
/* Return the slots of the other members that have closed tables as a precaution. */
List *rp_closed_tables_cautious(void);
/* End the precautions of one of these members, on this node. */
void rp_closed_tables_lapse(int slot);

#endif /* RP_SCHEMA_CLOSURE_CLOSED_TABLES_H */
