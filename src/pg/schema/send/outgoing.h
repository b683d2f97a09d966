/*
 * outgoing.h
 *	  A schema change of this node, and its row in replp2p.schema_log.
 */
#ifndef RP_SCHEMA_SEND_OUTGOING_H
#define RP_SCHEMA_SEND_OUTGOING_H

#include "postgres.h"

#include "node/shmem.h"
#include "query/privilege_level.h"
#include "schema/command.h"
#include "schema/send/effect.h"
#include "schema/touched.h"
#include "schema/turn/lock.h"

/* Whom a command is expected to concern, before it runs (classify.c). */
typedef enum RpCommandScope
{
	RP_SCOPE_NOT_READY, /* the node cannot send, so the command may change only local objects */
	RP_SCOPE_LOCAL,     /* the command names only local objects, or will do nothing */
	RP_SCOPE_GROUP      /* the command can be about replicated objects */
} RpCommandScope;

/* Whether a command has the schema lock. */
typedef enum RpOutgoingLock
{
	RP_OUTGOING_UNLOCKED = 0, /* it has not asked for the lock, or has left it to its transaction */
	RP_OUTGOING_LOCKED,       /* it releases the lock if nothing is sent */
	RP_OUTGOING_TIMED_OUT     /* it has not got the turn, and fails if it has to be sent */
} RpOutgoingLock;

/* A schema change that is running in this process. */
typedef struct RpOutgoing
{
	struct RpOutgoing *outer; /* the enclosing command, or NULL */
	RpNode *node;             /* NULL: the node of this database is just being started */
	Node *statement;
	RpCommandKind kind;
	RpCommandScope scope;
	Oid relation; /* of a command that is not ordered; otherwise InvalidOid */
	char *text;
	int location;         /* of the text in the client's string */
	const char *verifier; /* of the password that it sets, or NULL */
	CommandId before;     /* the transaction's command id when it began */
	RpTouched touched;
	Datum bindings;        /* from rp_bindings_find() */
	bool is_requested;     /* by replp2p.replicate_ddl() */
	bool is_no_op;         /* IF EXISTS or IF NOT EXISTS will make it do nothing: if_exists.c */
	bool published;        /* it was sent, or was found not to need that */
	TransactionId sent_in; /* the subtransaction of an inner command that has sent it, if any */
	int sent_at;           /* touched.naccesses at that time, or 0 */
	RpEffect effect;
	RpSchemaLockMode lock_mode;
	RpOutgoingLock lock;
	bool had_turn;   /* its transaction was in the turn before */
	int sent_before; /* rows that the transaction had inserted */
	Oid owner;       /* as in RpSchemaEntry, or InvalidOid */
	/* only with CONCURRENTLY, as they were when it began */
	Oid schema;    /* of its relation; InvalidOid: it does not keep the turn */
	Oid partition; /* that it detaches */
	uint64 schema_changes;
	Oid index;       /* that it has created and committed */
	bool has_marked; /* what its first commit leaves, for abandoned.c */
	/* as they were when it began, because code that it calls may run as somebody else */
	Oid role;
	RpPrivilegeLevel privilege_level; /* of the role, before the command could lower it */
	Datum settings;
	Datum stored_values; /* or 0: there are none */
	Datum roles;         /* from rp_identities_of(), or 0: not known yet */
	List *namesakes;     /* answers of the members about the name that it gives to a role */
	bool brings_role;    /* bring_roles.c has made it for another command */
	Oid table_schema;    /* in which CREATE TABLE AS has announced its table, or InvalidOid */
	bool has_written;    /* its functions have written to a replicated table during a rewrite */
	List *reloaded;      /* OIDs of the tables whose rows are sent after it: reload.c */
} RpOutgoing;

/* Insert the row of a command. on_request says that replicate_ddl() has sent it. */
void rp_outgoing_insert(RpOutgoing *command, const char *text, bool on_request);
/* Return how many rows this transaction has inserted, including those that were rolled back. */
int rp_outgoing_count(void);
/* Return whether one of them is an ordered command. */
bool rp_outgoing_changes_schema(void);
/* Call this at the end of a transaction. */
void rp_outgoing_reset(void);

#endif /* RP_SCHEMA_SEND_OUTGOING_H */
