/*
 * relation_map.h
 *	  From a remote table description to the local table.
 */
#ifndef RP_ROWS_RELATION_MAP_H
#define RP_ROWS_RELATION_MAP_H

#include "postgres.h"

#include "access/tupdesc.h"
#include "fmgr.h"
#include "nodes/pg_list.h"
#include "storage/lockdefs.h"

#include "p2p_body.h"

/* How a value of a column in the remote description becomes a local value. */
typedef struct RpColumnMap
{
	int attno; /* local attribute, 0-based; -1 = not mapped */
	Oid typioparam;
	int32 typmod;
	bool has_receive;
	FmgrInfo input;
	FmgrInfo receive;
	Oid receive_ioparam;
	struct RpConversion *conversion; /* from the type that the value was sent in; NULL: none */
} RpColumnMap;

/* A column that a transaction did not know, and the value that its rows have in it. */
typedef struct RpFill
{
	char column[P2P_NAME_SIZE];
	bool known;        /* false: each row got a different value */
	bool follows;      /* if not known: the row's origin sends the value later */
	const char *value; /* text of an array with this one element; NULL: null */
	List *retyped;     /* see RpTranslation.retyped */
} RpFill;

/*
 * How the table that a transaction knew corresponds to the one that is here now. Made by
 * schema/translate.c if the schema has changed in a way that the transaction had not seen.
 */
typedef struct RpTranslation
{
	uint64 id;                  /* hash of what follows, not 0 */
	char schema[P2P_NAME_SIZE]; /* the table's present name */
	char name[P2P_NAME_SIZE];
	/* the owner as the transaction knew it, after the later schema changes */
	char owner[P2P_NAME_SIZE];
	bool other_key;                 /* the table has a different key now */
	bool calls_functions;           /* converting a value calls functions of users */
	char (*columns)[P2P_NAME_SIZE]; /* by remote column: its present name; empty: dropped */
	List **retyped;                 /* by remote column: how its type has changed (conversion.h) */
	int nfills;
	RpFill *fills;
	List *functions; /* renamed functions that can be its handler: former name, new name, ... */
} RpTranslation;

/*
 * A remote table description and the local table that it maps to. Valid until the transaction ends.
 * Read-only except for stale, hasher, glances and kept.
 */
typedef struct RpRelationMap
{
	bool stale;           /* no lookup returns it: the table may have changed */
	bool for_reading;     /* made by rp_relation_map_for_reading */
	P2pRelation remote;   /* with its own copy of the columns */
	Oid relid;            /* InvalidOid: the table does not exist here */
	Oid owner;            /* the table's owner */
	Oid role;             /* the role that runs its code (support/code_role.h) */
	bool has_parts;       /* a change of a type or function can change role */
	bool owner_differs;   /* the owner has another name at the origin */
	MemoryContext memory; /* contains this struct and all that follows */
	TupleDesc desc;       /* the table's, a copy */
	int natts;
	RpColumnMap *columns;       /* remote.ncolumns */
	bool converts;              /* some column had another type, and needs a conversion */
	bool has_key;               /* false: all values of a row identify it */
	bool key_was_sent;          /* the table had a key on the origin */
	struct RpRowHasher *hasher; /* of rp_row_values_hash(); NULL: not needed yet */
	Oid key_index;              /* local unique index on the same columns */
	bool by_former_key; /* the change names rows by a key that was replaced (apply/former_key.c) */
	uint64 former_keys; /* rp_former_keys_version() when the map was built */
	int nkeys;
	int key_attnos[INDEX_MAX_KEYS]; /* 0-based, in index order */
	FmgrInfo key_equal[INDEX_MAX_KEYS];
	Oid key_collation[INDEX_MAX_KEYS];
	FmgrInfo key_hash[INDEX_MAX_KEYS]; /* extended hash; fn_oid invalid: hash its text */
	FmgrInfo key_out[INDEX_MAX_KEYS];
	bool is_membership;     /* replp2p.membership */
	bool is_handler_change; /* replp2p.handler_changes */
	bool is_schema_change;  /* replp2p.schema_log */
	int nrequired;          /* local columns that are NOT NULL */
	int *required_attnos;
	int ndefaults; /* local columns that the remote table lacks */
	int *default_attnos;
	Node **defaults; /* planned expressions (Expr); NULL = null */
	int nfills;      /* columns that the transaction did not know, and their values */
	int *fill_attnos;
	Datum *fill_values;
	bool *fill_nulls;
	/* a conversion with USING computes the value for each row */
	struct RpConversion **fill_conversions;
	/* An insert has met a row: this many further inserts look for a row first (apply/key.c). */
	int glances;
	struct RpOpenRelation *kept; /* executor state for the next transaction, or NULL */
} RpRelationMap;

/* Create the cache of maps, unless this process has it. */
void rp_relation_maps_init(void);
/*
 * Lock the table of a remote description until the transaction ends, and return its map. relid is
 * InvalidOid if the table does not exist. Raises an ERROR if the tables do not match (a missing
 * column, no matching unique index, another owner), or, with may_wait false, if the lock is not
 * free (rp_relation_busy). translation: NULL if the description is of the table as it is now.
 */
RpRelationMap *rp_relation_map(const P2pRelation *remote, const RpTranslation *translation,
							   LOCKMODE lock, bool may_wait);
/*
 * Like rp_relation_map(), but for reading a log, which may describe the table as it was earlier.
 * Columns that do not exist here any more are left out, and has_key is false if there is no index
 * for the key. The table may be unlocked. Raises no ERROR for a table that does not match. The map
 * may be freed together with the context `memory`, before the transaction ends.
 */
RpRelationMap *rp_relation_map_for_reading(const P2pRelation *remote,
										   const RpTranslation *translation, MemoryContext memory);
/* Return whether changes have values for a local column (0-based), of their own or filled in. */
bool rp_map_has_column(const RpRelationMap *map, int attno);

#endif /* RP_ROWS_RELATION_MAP_H */
