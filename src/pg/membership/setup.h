/*
 * setup.h
 *	  The common part of create_group() and join_group(): their checks, and the rows and files of
 *	  a new node. Other SQL functions use the checks of arguments, too.
 */
#ifndef RP_MEMBERSHIP_SETUP_H
#define RP_MEMBERSHIP_SETUP_H

#include "node/identity.h"
#include "node/shmem.h"

/* ERROR in a read-only transaction or on a standby. function: its name, for the message. */
void rp_writable_required(const char *function);
/* ERROR unless the caller is a superuser and the server meets the prerequisites of a node. */
void rp_setup_required(const char *function);
/*
 * Return the node of this database; ERROR unless it is active. function: its name, for the message.
 */
RpNode *rp_active_node_required(const char *function);
/* Return the role of this name; ERROR if there is none. */
RpRole rp_role_required(const char *name);
/* ERROR unless name is a valid name. what: "node" or "group", for the message. */
void rp_name_required(const char *what, const char *name);
/* Error context callback: keeps the statement out of the server's log, as it contains an invite. */
void rp_invite_hide(void *unused);
/* Wait up to wait_ms until the launcher has swept a former node of this database; else ERROR. */
void rp_former_node_absent_required(int wait_ms);
/*
 * ERROR if this database is a node, if a former node of it is not swept within 10 seconds, or if
 * replp2p.max_databases is reached.
 */
void rp_node_absent_required(void);
/*
 * Prevent other sessions from creating a node in this database until the transaction ends, and
 * check again that there is none. If the transaction aborts, the node's files are removed.
 */
void rp_setup_begin(void);

typedef struct RpNewNode
{
	const RpIdentity *identity;
	const char *name;
	const char *dsn;
	const char *group_name;
	RpNodeStatus status;
	RpRole role;
	const char *sponsor_dsn; /* NULL unless the node joins; so is sponsor */
	const P2pId *sponsor;
	bool differences; /* copy only rows that are different */
} RpNewNode;

/* Insert the row of local_node and that of slot 0 in members; write the key file. */
void rp_setup_insert(const RpNewNode *node);

/* Return argument n of a SQL function as a C string; ERROR if it is NULL. what: its name. */
#define RP_ARG_NAME(n, what) (rp_arg_required(fcinfo, n, what), NameStr(*PG_GETARG_NAME(n)))
#define RP_ARG_TEXT(n, what) \
	(rp_arg_required(fcinfo, n, what), text_to_cstring(PG_GETARG_TEXT_PP(n)))
struct FunctionCallInfoBaseData;
void rp_arg_required(struct FunctionCallInfoBaseData *fcinfo, int n, const char *what);

#endif /* RP_MEMBERSHIP_SETUP_H */
