/*
 * p2p_statement.h
 *	  STATEMENT: a step of a transaction that a client has on the sender, and that writes on the receiver.
 *
 * The receiver is the home of a table (src/pg/home). Its transaction follows that of the client: the first
 * RUN opens it, savepoints have the client's nesting levels as their names, and COMMIT or ROLLBACK end it.
 *
 *	  STATEMENT	  u8 step, u32 level, u8 opens, u8 recurs, u8 isolation, vector seen, i64 transaction_time,
 *				  i64 statement_time, u32 lock_wait_ms, u64 counter, text role, block settings, block user_settings,
 *				  block text, block types, block parameters
 *
 * The answer has the form of COPY_REPLY (p2p_copy.h): u8 result, and then
 *
 *	  DONE		  RUN, READ: u64 number of rows that it has processed, u64 rows, u32 columns, then all values row by row.
 *				  COMMIT: u64 seq that covers the transaction; 0: not known.
 *				  GIVE_WAY: u64 counter of the first state with the receiver's present service, or 0: ask again;
 *				  u64 seq that covers its writes to the tables for which it gives way. Other steps: nothing
 *	  FAILED	  ten values, some of them NULL: SQLSTATE, message, detail, hint, context, schema, table, column,
 *				  data type, constraint. A failed RUN has changed nothing. A failed COMMIT has rolled back
 */
#ifndef P2P_STATEMENT_H
#define P2P_STATEMENT_H

#include "p2p_vector.h"

/* ONLY APPEND. */
typedef enum P2pStep
{
	P2P_STEP_RUN = 1,
	P2P_STEP_SAVEPOINT = 2,		/* begin `level` */
	P2P_STEP_RELEASE = 3,		/* end `level` and those above it, and keep their changes */
	P2P_STEP_ROLLBACK_TO = 4,	/* undo `level` and those above it; `level` begins again */
	P2P_STEP_COMMIT = 5,
	P2P_STEP_ROLLBACK = 6,
	P2P_STEP_READ = 7,			/* RUN in a transaction of its own, which only reads */
	P2P_STEP_GIVE_WAY = 8		/* no step of a transaction: the sender is about to write to its copies of tables */
} P2pStep;

/* ONLY APPEND. */
typedef enum P2pStepResult
{
	P2P_STEP_DONE = 1,
	P2P_STEP_FAILED = 2
} P2pStepResult;

/* Most values of a FAILED answer. */
#define P2P_STEP_ERROR_FIELDS 10

/* Bytes in a message. */
typedef struct P2pBytes
{
	const uint8_t *bytes;
	size_t		length;
} P2pBytes;

typedef struct P2pStatement
{
	P2pStep		step;
	uint32_t	level;			/* COMMIT: 1 if the sender waits until the changes arrive, 0 if it needs no seq */
	bool		opens;			/* RUN: it is the first one. Always for READ */
	bool		recurs;			/* RUN, READ: the client runs a prepared statement again, so one plan may serve all values */
	uint8_t		isolation;		/* opens: 0 = read committed, 1 = repeatable read, 2 = serializable */
	P2pVector	seen;			/* opens: what the client may have seen; the receiver applies it first */
	int64_t		transaction_time;	/* now() of the client, microseconds since 2000 */
	int64_t		statement_time;
	uint32_t	lock_wait_ms;	/* longest wait for a lock */
	uint64_t	counter;		/* GIVE_WAY: of the first state with the sender's present service */
	char		role[64];		/* RUN, COMMIT: as which it runs */
	P2pBytes	settings;		/* RUN, COMMIT: name, value, name, value ... as values (p2p_copy.h) */
	P2pBytes	user_settings;	/* likewise, those that users have invented */
	P2pBytes	text;			/* RUN; empty: it only opens the transaction */
	P2pBytes	types;			/* names of the types of its parameters $1, $2 ..., as values */
	P2pBytes	parameters;		/* their values */
} P2pStatement;

/* Most bytes of the text, the types and the parameters together. */
#define P2P_STATEMENT_MAX_TEXT ((size_t) 4 * 1024 * 1024 - 65536)
/* Most bytes of all settings. */
#define P2P_STATEMENT_MAX_SETTINGS 32768

void		p2p_put_statement(P2pWriter *w, const P2pStatement *statement);
/* Read STATEMENT after its kind. All blocks then point into the message. */
P2pStatus	p2p_get_statement(P2pReader *r, P2pStatement *statement);

#endif							/* P2P_STATEMENT_H */
