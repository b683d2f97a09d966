/*
 * wal_writes.h
 *	  Finds commits and written rows in the WAL, without a replication slot.
 */
#ifndef RP_WAL_WAL_WRITES_H
#define RP_WAL_WAL_WRITES_H

#include "postgres.h"

#include "access/htup.h"
#include "access/xlogdefs.h"

#include "server/compat_origins.h"

/* The commit of a transaction in any database. */
typedef struct RpWalCommit
{
	XLogRecPtr end;
	RepOriginId origin;
	bool drops_files; /* it has dropped, truncated or rewritten a relation */
	TransactionId xid;
	int nsubxacts;
	const TransactionId *subxacts;
} RpWalCommit;

/* A new row, or the replica identity of an old one. */
typedef struct RpWalWrite
{
	Oid relation;
	TransactionId
		xid; /* invalid: the table has got a new file, and its earlier writes are unknown */
	bool is_insert;
	HeapTuple row; /* NULL: not known */
} RpWalWrite;

/* The callbacks of rp_wal_writes_visit(). Their arguments are valid until they return. */
typedef struct RpWalVisitor
{
	void (*commit)(const RpWalCommit *commit, void *arg); /* or NULL */
	bool (*wants)(TransactionId xid, void *arg);          /* its rows; NULL: no rows are wanted */
	void (*write)(const RpWalWrite *write, void *arg);
	void *arg;
} RpWalVisitor;

/*
 * Read the WAL from the record at `start` to its end. Returns false if a part of it cannot be read,
 * usually because a checkpoint has removed it. Call in a transaction.
 */
bool rp_wal_writes_visit(XLogRecPtr start, const RpWalVisitor *visitor);

#endif /* RP_WAL_WAL_WRITES_H */
