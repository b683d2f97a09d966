/*
 * outgoing.h
 *	  A schema change of this node, and its row in replp2p.schema_log.
 */
#ifndef RP_SCHEMA_OUTGOING_H
#define RP_SCHEMA_OUTGOING_H

#include "postgres.h"

#include "node/shmem.h"
#include "query/role_power.h"
#include "schema/effect.h"
#include "schema/touched.h"

/* A schema change that is running in this process. */
typedef struct RpOutgoing
{
	struct RpOutgoing *outer; /* the enclosing command, or NULL */
	RpNode *node;             /* NULL: the node of this database is just being started */
	Node *statement;
	char *text;
	int location;         /* of the text in the client's string */
	const char *verifier; /* of the password that it sets, or NULL */
	CommandId before;     /* the transaction's command id when it began */
	List *looked_up;      /* from rp_lookup_relations(), before any other lookup */
	RpTouched touched;
	Datum bindings; /* from rp_bindings_find() */
	bool idle;      /* it changes nothing: if_exists.c */
	bool published;
	TransactionId sent_in; /* the subtransaction of an inner command that has sent it, if any */
	int sent_at;           /* touched.naccesses at that time, or 0 */
	RpEffect effect;
	bool has_locked; /* it has taken the schema lock */
	int sent_before; /* rows that the transaction had inserted */
	bool is_raise;   /* as in RpSchemaLine */
	Oid owner;       /* as in RpSchemaLine, or InvalidOid */
	/* as they were when it began, because code that it calls may run as somebody else */
	Oid role;
	RpPower power;    /* the command can take it away */
	bool may_be_sent; /* it can be about replicated objects */
	bool node_sends;  /* when the command began; otherwise it is not checked, and cannot be sent */
	Datum settings;
	Datum stored_values;  /* or 0: there are none */
	Datum generations;    /* only of a command about roles, which can change them */
	int32 schema_renames; /* that it has seen */
	uint64 renames;       /* from rp_name_locks_begin() */
	Oid table_schema;     /* in which CREATE TABLE AS has announced its table, or InvalidOid */
} RpOutgoing;

/* Insert the row of a command. on_request says that replicate_ddl() has sent it. */
void rp_outgoing_insert(RpOutgoing *command, const char *text, bool on_request);
/* Return how many rows this transaction has inserted, including those that were rolled back. */
int rp_outgoing_count(void);
/* Call this at the end of a transaction. */
void rp_outgoing_reset(void);

#endif /* RP_SCHEMA_OUTGOING_H */
