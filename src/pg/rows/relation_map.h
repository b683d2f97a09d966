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

#include "tables/replicated.h"

/*
 * Maps one column of the origin's table to a local column, with the functions that read its values.
 */
typedef struct RpColumnMap
{
	int attno; /* local attribute, 0-based; -1 if the column's values are ignored */
	Oid typioparam;
	bool has_receive;
	FmgrInfo input;
	FmgrInfo receive;
	Oid receive_ioparam;
	/* converts values from the type in which they were sent; NULL if that is not needed */
	struct RpConversion *conversion;
} RpColumnMap;

/*
 * A column that was added by a schema change which the origin's transaction had not seen. It gives
 * the value to fill in for the rows of that transaction.
 */
typedef struct RpFill
{
	char column[P2P_NAME_SIZE];
	bool known;   /* all rows get the same value; false if the default differs for each row */
	bool follows; /* known is false, and the row's origin will send the value later */
	/* the value, as the text of an array with one element; NULL for an SQL NULL */
	const char *value;
	List *retyped; /* the column's later type changes, as in RpTranslation.retyped */
} RpFill;

/*
 * How a table, as an origin's transaction knew it, corresponds to the present local table.
 * schema/late_rows/translate.c makes one if the table was altered by schema changes that the
 * transaction had not seen.
 */
typedef struct RpTranslation
{
	uint64 id;                  /* hash of the other fields; never 0 */
	char schema[P2P_NAME_SIZE]; /* schema and name are the table's present ones */
	char name[P2P_NAME_SIZE];
	/* name of the owner that the transaction knew, updated by the later schema changes */
	char owner[P2P_NAME_SIZE];
	bool other_key;       /* the table has a different key now */
	bool is_reloaded;     /* all rows were replaced, and the fields about columns are incomplete */
	bool calls_functions; /* converting a value calls user-defined functions */
	/* for each column of the origin's table, its present name; empty if it was dropped */
	char (*columns)[P2P_NAME_SIZE];
	/* for each column of the origin's table, the list of its type changes (values/conversion.h) */
	List **retyped;
	int nfills;
	RpFill *fills;
	/*
	 * Renamed functions that could be the table's conflict handler. The list has the former name
	 * and then the new name of each.
	 */
	List *functions;
} RpTranslation;

/*
 * A "map": connects an origin's description of a table with the local table, its columns and its
 * key. Valid until the transaction ends. Read-only except for stale and the caches.
 */
typedef struct RpRelationMap
{
	bool stale;           /* the table may have changed, so the next lookup builds a new map */
	bool for_reading;     /* the map was made by rp_relation_map_for_reading() */
	int simplicity;       /* cache of apply/group/simple.c; 0 until it is needed */
	P2pRelation remote;   /* the origin's description, with its own copy of the columns */
	Oid relid;            /* the local table; InvalidOid if it does not exist */
	Oid owner;            /* the table's owner */
	Oid role;             /* the role that runs the table's code (rights/table_role.h) */
	bool runs_code;       /* of types or functions, whose changes can change the field role */
	bool owner_differs;   /* the owner has another name at the origin */
	MemoryContext memory; /* contains this struct and all that it points to */
	TupleDesc desc;       /* copy of the local table's tuple descriptor */
	int natts;
	RpColumnMap *columns;       /* one element for each column of remote */
	bool converts;              /* at least one column had another type, and needs a conversion */
	bool lacks_added;           /* the origin will send the values of a later column (RpFill) */
	bool has_dropped;           /* at least one column has been dropped since */
	bool has_key;               /* rows are identified by a key; if false, by all their values */
	bool by_statement;          /* the origin has sent P2P_COLUMN_BY_STATEMENT */
	bool is_voidable;           /* the origin has sent P2P_COLUMN_VOIDABLE */
	bool key_was_sent;          /* the table had a key on the origin */
	struct RpRowHasher *hasher; /* cache for rp_row_values_hash(); NULL until it is needed */
	Oid key_index;              /* the local unique index on the key's columns */
	/* the origin identified rows by a key that has since been replaced (apply/write/former_key.c)
	 */
	bool by_former_key;
	uint64 former_keys; /* rp_former_keys_version() when the map was built */
	int nkeys;
	/* local attribute of each key column, 0-based, in index order */
	int key_attnos[INDEX_MAX_KEYS];
	FmgrInfo key_equal[INDEX_MAX_KEYS];
	Oid key_collation[INDEX_MAX_KEYS];
	Oid key_types[INDEX_MAX_KEYS];
	RpControlKind control; /* RP_CONTROL_NONE for a table of users */
	int nrequired; /* number of local columns that are NOT NULL, listed in required_attnos */
	int *required_attnos;
	/* number of local columns that the origin's table lacks, listed in default_attnos */
	int ndefaults;
	int *default_attnos;
	/* planned default (Expr) of each column in default_attnos; NULL means an SQL NULL */
	Node **defaults;
	/* number of columns whose values are filled in (RpFill); length of the fill_* arrays */
	int nfills;
	int *fill_attnos;
	Datum *fill_values;
	bool *fill_nulls;
	/* conversion of each filled column, or NULL; one with USING computes the value for each row */
	struct RpConversion **fill_conversions;
	struct RpOpenRelation *kept; /* executor state that the next transaction can reuse, or NULL */
} RpRelationMap;

/*
 * While maps are held, one whose table is locked is not built again. The hold ends with the
 * transaction. End it earlier (hold = false) before this process changes the schema.
 */
void rp_relation_maps_hold(bool hold);
/*
 * Lock the local table that corresponds to the origin's description `remote` until the transaction
 * ends, and return its map. translation describes later schema changes, or is NULL if there were
 * none. The map's relid is InvalidOid if the table does not exist. Raises an ERROR if the tables do
 * not match (a missing column, no matching unique index, another owner). If the lock is not free
 * and may_wait is false, raises the ERROR of rp_relation_fail_busy().
 */
RpRelationMap *rp_relation_map(const P2pRelation *remote, const RpTranslation *translation,
							   LOCKMODE lock, bool may_wait);
/* The same, but return NULL if the map would have to be built. The table may then be unlocked. */
RpRelationMap *rp_relation_map_if_built(const P2pRelation *remote, const RpTranslation *translation,
										LOCKMODE lock, bool may_wait);
/*
 * Like rp_relation_map(), but for reading a log, which may describe the table as it was earlier.
 * Columns that do not exist here any more are left out, and has_key is false if there is no index
 * for the key. The table may be unlocked. Raises no ERROR for a table that does not match. The map
 * may be freed together with the context `memory`, before the transaction ends.
 */
RpRelationMap *rp_relation_map_for_reading(const P2pRelation *remote,
										   const RpTranslation *translation, MemoryContext memory);
/*
 * Return whether changes that use map have a value for the local column attno (0-based). The value
 * may be sent by the origin, or filled in (RpFill).
 */
bool rp_map_has_column(const RpRelationMap *map, int attno);

#endif /* RP_ROWS_RELATION_MAP_H */
