/*
 * entry.h
 *	  An entry of the schema log: one command, as a row of replp2p.schema_log.
 */
#ifndef RP_SCHEMA_ENTRY_H
#define RP_SCHEMA_ENTRY_H

#include "postgres.h"

#include "p2p_types.h"

#include "query/catalog.h"
#include "schema/command.h"
#include "schema/exec_context.h"

/* One schema change: its row of replp2p.schema_log, and the state needed to run its command. */
typedef struct RpSchemaEntry
{
	P2pOrigin author;
	int64 xid; /* author, xid and number identify the command */
	int32 number;
	char *command;
	RpExecContext context;
	RpCommandKind kind;
	/* the relation of a command that is not ordered, on its origin; set only when it arrives */
	char relation_schema[NAMEDATALEN];
	char relation_name[NAMEDATALEN];
	Datum definitions;  /* jsonb: result of rp_definitions() on the origin, after the command */
	Datum added_values; /* text[]: values of added columns; see rp_table_changes_note() */
	/* name that CREATE INDEX gave the index on the origin; "" = none */
	char index_name[NAMEDATALEN];
	bool on_request; /* the command was sent by replicate_ddl() */
	/* owner of the function or view that it has defined, or of that relation; "" = none */
	char owner[NAMEDATALEN];
	char *verifier;      /* SCRAM verifier of the password that the command sets; "" = none */
	Datum roles;         /* text[]: those that it uses (roles/identities.c) */
	Datum stored_values; /* text[]: see stored_settings.c and computed_bounds.c */
	Datum bindings;      /* text[]: the objects that its names denote (bindings.h) */
	Datum reloaded;      /* rp_tables_names() of the tables whose rows follow */
	List *emptied;       /* OIDs of those that are emptied before it runs; set by its caller */
	/* The next three fields are for the work that is left to a process of its own (pending.c). */
	int64 position; /* number in the order of arrival */
	Oid to_build;   /* index or materialized view that is in the catalog, but not filled yet */
	Oid built_on;   /* table of the index to_build */
	RawStmt *raw;   /* the parsed command */
} RpSchemaEntry;

/* Return whether a command brings a role for a later one (send/bring_roles.c). */
static inline bool
rp_schema_entry_brings_role(const RpSchemaEntry *entry)
{
	return entry->context.role[0] == '\0';
}

/*
 * Set entry->author, entry->xid and entry->number from row number `row` of SPI_tuptable. The first
 * four columns must be author_id, author_epoch, xid and number.
 */
void rp_schema_entry_identify(RpSchemaEntry *entry, uint64 row);

/* Run such a query, and return its commands: RpSchemaEntry *, not loaded yet. */
List *rp_schema_entries_find(const char *query, const RpArg *args, int nargs);

/* Query arguments $1 to $4 that identify the row of a schema change, for RP_SCHEMA_ENTRY_WHERE. */
#define RP_SCHEMA_ENTRY_ARGS(entry) \
	rp_arg_bytes(&(entry)->author.id, P2P_ID_SIZE), rp_arg_int4((int32) (entry)->author.epoch), \
		rp_arg_int8((entry)->xid), rp_arg_int4((entry)->number)

/* WHERE clause that selects the row of one schema change, given RP_SCHEMA_ENTRY_ARGS(). */
#define RP_SCHEMA_ENTRY_WHERE \
	" WHERE author_id = $1 AND author_epoch = $2 AND xid = $3 AND number = $4"

#endif /* RP_SCHEMA_ENTRY_H */
