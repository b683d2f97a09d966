/*
 * remote.h
 *	  The transaction at the home of a table that follows the one of this session.
 *
 * A transaction can have one, at one node. All functions belong to the current transaction.
 */
#ifndef RP_HOME_REMOTE_H
#define RP_HOME_REMOTE_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "p2p_buf.h"

#include "home/text.h"
#include "node/shmem.h"

typedef struct RpRemoteRows
{
	StringInfoData bytes;
	P2pReader	r;				/* all values row by row, for rp_peer_answer_value() */
	uint64		processed;		/* rows that the statement has read or written */
	uint64		rows;
	uint32		columns;
} RpRemoteRows;

/* What a statement takes over from this session, as values in the form of p2p_copy.h. */
typedef struct RpRemoteSettings
{
	StringInfoData server;		/* those of the server: name, value, name, value ... */
	StringInfoData users;		/* those that users have invented */
} RpRemoteSettings;

typedef struct RpRemoteStatement
{
	const RpText *text;
	Oid			role;			/* as which it runs */
	const RpRemoteSettings *settings;
} RpRemoteStatement;

/* Return the name of the node where the transaction has its other part, or NULL. */
const char *rp_remote_node(void);
/*
 * Connect to the member with this name, unless there is a connection. Returns false if it cannot be reached. Then
 * this transaction may write here instead.
 */
bool		rp_remote_connect(RpNode *node, const char *name);
/* Let the commit wait until the changes of the transaction have arrived here. */
void		rp_remote_await_arrival(void);
/* Note the settings on which the meaning of a statement depends that starts now. */
void		rp_remote_settings(RpRemoteSettings *settings);
/*
 * Run a statement there, after rp_remote_connect() or in the transaction that is open there.
 * The result is allocated in CurrentMemoryContext. An error of the statement is raised here.
 */
void		rp_remote_run(RpNode *node, const RpRemoteStatement *statement, RpRemoteRows *result);
/*
 * Run a statement that only reads on a node, in a transaction of its own, with one round trip. ERROR if the node cannot be
 * reached. If the transaction of this session has its other part there, the statement is a part of it.
 */
void		rp_remote_read(RpNode *node, const char *name, const RpRemoteStatement *statement, RpRemoteRows *result);

#endif							/* RP_HOME_REMOTE_H */
