/*
 * setup.h
 *	  The common part of create_group() and join_group(): their checks, and the rows and files of
 *	  a new node. Other SQL functions use the checks of arguments, too.
 */
#ifndef RP_MEMBERSHIP_SETUP_H
#define RP_MEMBERSHIP_SETUP_H

#include "node/identity.h"
#include "node/shmem.h"

/*
 * Raise an ERROR in a read-only transaction or on a standby. `function` is the name of the calling
 * SQL function, for the message.
 */
void rp_writable_required(const char *function);
/*
 * Raise an ERROR unless the transaction can write, the user is a superuser, and the server meets
 * the prerequisites of a node. `function` is the name of the calling SQL function.
 */
void rp_setup_required(const char *function);
/*
 * Return the node of this database, or raise an ERROR if it is not active. `function` is the name
 * of the calling SQL function, for the message.
 */
RpNode *rp_active_node_required(const char *function);
/* The same for a function that needs no tables, and so also works while the node rewinds. */
RpNode *rp_voting_node_required(const char *function);
/*
 * Return the node role called `name` (peer, read_only or relay). Raise an ERROR for any other name.
 */
RpRole rp_role_required(const char *name);
/*
 * Raise an ERROR unless `name` is valid for a node or group. `what` is "node" or "group", for the
 * message.
 */
void rp_name_required(const char *what, const char *name);
/*
 * Keep the current statement out of the server log, because it contains an invite. Use this as an
 * error context callback.
 */
void rp_invite_hide(void *unused);
/*
 * Wait until a former node of this database has been removed from shared memory. Raise an ERROR if
 * that takes longer than wait_ms.
 */
void rp_former_node_absent_required(int wait_ms);
/*
 * Check that a node can be created in this database. Raise an ERROR if the database is already a
 * node, if its former node is not removed within 10 seconds, or if replp2p.max_databases is
 * reached.
 */
void rp_node_absent_required(void);
/*
 * Begin to create a node in this database. Hold RP_LOCK_NODE until the transaction ends, so
 * that no other session can create one, and check again that there is none. If the transaction
 * aborts, the new node's files are removed.
 */
void rp_setup_begin(void);

/* The description of a new node, for rp_setup_insert(). */
typedef struct RpNewNode
{
	const RpIdentity *identity;
	const char *name;
	const char *dsn;
	const char *group_name;
	RpNodeStatus status;
	RpRole role;
	const char *sponsor_dsn; /* NULL unless the node joins */
	const P2pId *sponsor;    /* NULL unless the node joins */
	bool differences;        /* the join copies only the rows that differ */
} RpNewNode;

/*
 * Record a new node: insert it into replp2p.local_node and as slot 0 into replp2p.members, and
 * write its key file. Call rp_setup_begin() first.
 */
void rp_setup_insert(const RpNewNode *node);

/*
 * Return argument n of an SQL function, of type name or text, as a C string. Raise an ERROR if it
 * is NULL. `what` is the name of the argument, for the message.
 */
#define RP_ARG_NAME(n, what) (rp_arg_required(fcinfo, n, what), NameStr(*PG_GETARG_NAME(n)))
#define RP_ARG_TEXT(n, what) \
	(rp_arg_required(fcinfo, n, what), text_to_cstring(PG_GETARG_TEXT_PP(n)))
struct FunctionCallInfoBaseData;

/* Raise an ERROR if argument n of an SQL function is NULL. `what` is the name of the argument. */
void rp_arg_required(struct FunctionCallInfoBaseData *fcinfo, int n, const char *what);

#endif /* RP_MEMBERSHIP_SETUP_H */
