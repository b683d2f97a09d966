/*
 * line.h
 *	  One schema change, as a row of replp2p.schema_log.
 */
#ifndef RP_SCHEMA_LINE_H
#define RP_SCHEMA_LINE_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "p2p_types.h"

#include "schema/command.h"
#include "schema/run.h"
#include "schema/touched.h"
#include "support/catalog.h"

typedef struct RpSchemaLine
{
	P2pOrigin author;
	int64 xid; /* author, xid and number identify the command */
	int32 number;
	char *command;
	RpCircumstances circumstances;
	Datum subjects;     /* text[] */
	Datum definitions;  /* jsonb */
	Datum added_values; /* text[] */
	char index_name[NAMEDATALEN];
	bool on_request;
	/* owner of the function or view that the command has created or replaced; "" = none */
	char owner[NAMEDATALEN];
	char *verifier; /* of the password that it sets (password.c); "" = none */
	/*
	 * rows can depend on commands of this kind, but no table uses this command's objects (reach.c)
	 */
	bool spares_tables;
	P2pStamp stamp; /* of its transaction; not set by rp_schema_line_load() */
	/* only while set aside */
	int64 position; /* in the order of arrival */
	Oid to_build;   /* index that it has entered into the catalog, or materialized view to fill */
	Oid built_on;   /* the table of this index */
	int64 patience_ms; /* how long a REFRESH may take; 0: without limit */
	/* set by rp_schema_line_parse() */
	RawStmt *raw;
	RpCommandKind kind;
} RpSchemaLine;

/* Read a row that apply has received. ERROR if it is malformed. In CurrentMemoryContext. */
void rp_schema_line_read(TupleTableSlot *slot, RpSchemaLine *line);
/* Set author and numbers from the first four columns of a row of SPI_tuptable. */
void rp_schema_line_identify(RpSchemaLine *line, uint64 row);
/*
 * Read a row that is stored here, identified by the author, xid and number that the caller has set
 * in line.
 */
void rp_schema_line_load(RpSchemaLine *line);
/*
 * Parse the command, and prepare it for this node. ERROR if commands of its kind are not
 * replicated. Called by rp_schema_line_read() and rp_schema_line_load().
 */
void rp_schema_line_parse(RpSchemaLine *line);
/*
 * Run the command, in the current transaction. What it touches is noted in *touched. ERROR if it
 * has replaced a function or view whose owner here differs from its owner on the origin.
 */
void rp_schema_line_run(RpSchemaLine *line, RpTouched *touched);
/* Return whether two rows have the same command, run by the same role with the same settings. */
bool rp_schema_line_is_same(const RpSchemaLine *a, const RpSchemaLine *b);
/*
 * Return whether the objects that the command has created, dropped or renamed have the same
 * definitions here as they had on the origin after the command.
 */
bool rp_schema_line_has_result(const RpSchemaLine *line);
/*
 * Call run(arg), which runs the command. An ERROR is rethrown, unless this node has the result of
 * the command already. In that case somebody has made the change by hand, and the command counts as
 * done.
 */
void rp_schema_line_complete(RpSchemaLine *line, void (*run)(void *arg), void *arg);
/*
 * Return whether the command only advances a sequence past a value that setval() has set on the
 * origin. The command is skipped if the sequence is further already, so the greatest value wins in
 * any order.
 */
bool rp_schema_line_raises_sequence(const RpSchemaLine *line);

/* The four columns that identify a row, as arguments $1 to $4. */
#define RP_SCHEMA_LINE_ARGS(line) \
	rp_arg_bytes(&(line)->author.id, P2P_ID_SIZE), rp_arg_int4((int32) (line)->author.epoch), \
		rp_arg_int8((line)->xid), rp_arg_int4((line)->number)
#define RP_SCHEMA_LINE_WHERE \
	" WHERE author_id = $1 AND author_epoch = $2 AND xid = $3 AND number = $4"

#endif /* RP_SCHEMA_LINE_H */
