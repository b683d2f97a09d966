/*
 * line.h
 *	  One schema change, as a row of replp2p.schema_log.
 */
#ifndef RP_SCHEMA_LINE_H
#define RP_SCHEMA_LINE_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "p2p_types.h"

#include "query/catalog.h"
#include "schema/command.h"
#include "schema/run.h"
#include "schema/touched.h"

/* One schema change: its row of replp2p.schema_log, and the state needed to run its command. */
typedef struct RpSchemaLine
{
	P2pOrigin author;
	int64 xid; /* author, xid and number identify the command */
	int32 number;
	char *command;
	RpCircumstances circumstances;
	Datum subjects;     /* text[]: names of the objects and columns that the command touched */
	Datum definitions;  /* jsonb: result of rp_definitions() on the origin, after the command */
	Datum added_values; /* text[]: values of added columns; see rp_table_changes_note() */
	/* name that CREATE INDEX gave the index on the origin; "" = none */
	char index_name[NAMEDATALEN];
	bool on_request; /* the command was sent by replicate_ddl() */
	/* owner of the function or view that it has defined, or of a raised sequence; "" = none */
	char owner[NAMEDATALEN];
	char *verifier;       /* SCRAM verifier of the password that the command sets; "" = none */
	Datum generations;    /* jsonb: of the roles that it names (generations.c) */
	Datum stored_values;  /* text[]: see stored_settings.c and computed_bounds.c */
	int32 schema_renames; /* that it has seen (schema_renames.c) */
	Datum bindings;       /* text[]: the objects that its names denote (bindings.h) */
	bool is_raise;        /* it replicates setval(): call rp_raise_apply() instead of running it */
	int64 twin_id;        /* see twins.c; in a command that arrives, 0 until it is paired */
	List *left_out;       /* char *: subjects for which a GRANT or REVOKE does not run here */
	P2pStamp stamp;       /* stamp of the command's transaction; not set by rp_schema_line_load() */
	/* The next four fields are used only for a command that is set aside (pending.c). */
	int64 position; /* number in the order of arrival */
	Oid to_build;   /* index or materialized view that is in the catalog, but not filled yet */
	Oid built_on;   /* table of the index to_build */
	/* The next two fields are the result of parsing the command. */
	RawStmt *raw;
	RpCommandKind kind;
} RpSchemaLine;

/*
 * Fill *line from a row of replp2p.schema_log that apply has received, and parse its command.
 * Allocates in CurrentMemoryContext. Raises an ERROR if the row is malformed.
 */
void rp_schema_line_read(TupleTableSlot *slot, RpSchemaLine *line);

/*
 * Set line->author, line->xid and line->number from row number `row` of SPI_tuptable. The first
 * four columns must be author_id, author_epoch, xid and number.
 */
void rp_schema_line_identify(RpSchemaLine *line, uint64 row);

/* Run such a query, and return its commands: RpSchemaLine *, not loaded yet. */
List *rp_schema_lines_find(const char *query, const RpArg *args, int nargs);

/*
 * Fill *line from the local table replp2p.schema_log, and parse its command. The caller must have
 * set line->author, line->xid and line->number. Raises an ERROR if the row is missing.
 */
void rp_schema_line_load(RpSchemaLine *line);

/*
 * Run the command in `line` in the current transaction, and record in *touched which objects it
 * touches. Raises an ERROR if the command replaces a function or view that has a different owner
 * here than on the origin, or if its names denote other objects.
 */
void rp_schema_line_run(RpSchemaLine *line, RpTouched *touched);

/*
 * Call this when a command has failed. If it is a DROP ROLE, run ALTER ROLE ... NOLOGIN for each of
 * its roles, as far as the role of the command may. Objects in any database can prevent a DROP
 * ROLE, and no role may keep its login by that.
 */
void rp_schema_line_revoke_logins(const RpSchemaLine *line);

/* Return whether two schema changes have the same command text, password, role and settings. */
bool rp_schema_line_is_same(const RpSchemaLine *a, const RpSchemaLine *b);

/* Return whether two commands have a subject in common that neither leaves out. */
bool rp_schema_lines_overlap(const RpSchemaLine *a, const RpSchemaLine *b);

/* Return whether `a` has touched all objects that `b` has touched. */
bool rp_schema_line_covers(const RpSchemaLine *a, const RpSchemaLine *b);

/*
 * Return whether this node already has the result of the command in `line`. Each object that the
 * command created, dropped or renamed must be defined here as it was on the origin after the
 * command. Returns false if the origin sent no definitions.
 */
bool rp_schema_line_has_result(const RpSchemaLine *line);

/*
 * Run the command in `line` by calling run(arg). If this node already has the result of the
 * command, an ERROR is ignored: somebody has made the change by hand, and the command counts as
 * done.
 */
void rp_schema_line_complete(RpSchemaLine *line, void (*run)(void *arg), void *arg);

/* Return whether `line` can have another result because `other` has run first, for one object. */
bool rp_schema_line_depends_on(const RpSchemaLine *line, const RpSchemaLine *other);

/* Query arguments $1 to $4 that identify the row of a schema change, for RP_SCHEMA_LINE_WHERE. */
#define RP_SCHEMA_LINE_ARGS(line) \
	rp_arg_bytes(&(line)->author.id, P2P_ID_SIZE), rp_arg_int4((int32) (line)->author.epoch), \
		rp_arg_int8((line)->xid), rp_arg_int4((line)->number)

/* WHERE clause that selects the row of one schema change, given RP_SCHEMA_LINE_ARGS(). */
#define RP_SCHEMA_LINE_WHERE \
	" WHERE author_id = $1 AND author_epoch = $2 AND xid = $3 AND number = $4"

#endif /* RP_SCHEMA_LINE_H */
