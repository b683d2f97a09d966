/*
 * list_columns.h
 *	  The columns of the lists that a donor sends. lists.c has the queries.
 *
 * Their order is a part of the protocol: ONLY APPEND.
 */
#ifndef RP_TRANSFER_LIST_COLUMNS_H
#define RP_TRANSFER_LIST_COLUMNS_H

#include "postgres.h"

/*
 * Columns of P2P_COPY_TABLES, the donor's user tables. P2P_COPY_SHARED_TABLES lists the tables that
 * can be copied from any member, and has the same columns up to RP_LIST_TABLE_BYTES.
 */
enum
{
	RP_LIST_TABLE_OID,
	RP_LIST_TABLE_IS_EXCLUDED,
	RP_LIST_TABLE_SCHEMA,
	RP_LIST_TABLE_NAME,
	/* names of the key columns, or NULL; in P2P_COPY_SHARED_TABLES, the table's definition */
	RP_LIST_TABLE_KEY,
	RP_LIST_TABLE_FILE, /* filenode; NULL if the table has just been dropped */
	RP_LIST_TABLE_BLOCKS,
	RP_LIST_TABLE_BYTES,     /* size; NULL if the table has just been dropped */
	RP_LIST_TABLE_IS_ASIDE,  /* the table's rows must come from another node */
	RP_LIST_TABLE_IS_PLACED, /* the table is placed, which implies IS_ASIDE */
	RP_LIST_TABLE_DROPPED,   /* a hash of the dropped columns of all tables and types */
	RP_LIST_TABLE_IS_OF_EXTENSION,
	RP_LIST_TABLE_KEY_IS_PRIMARY, /* also true if there is no key */
};

/* Columns of P2P_COPY_SPECIAL_TABLES: the tables of replp2p that a joining node needs. */
enum
{
	RP_LIST_SPECIAL_SCHEMA,
	RP_LIST_SPECIAL_NAME,
	RP_LIST_SPECIAL_OID,
	RP_LIST_SPECIAL_CONDITION,
};

/*
 * Columns of P2P_COPY_CHANGED_TABLES, the tables that have changed after a vector. A final row
 * has no names, and the total number of changes as its growth.
 */
enum
{
	RP_LIST_CHANGED_SCHEMA,
	RP_LIST_CHANGED_NAME,
	RP_LIST_CHANGED_GROWTH,     /* inserts minus deletes */
	RP_LIST_CHANGED_IS_UNCLEAR, /* the changed keys do not tell which rows differ */
};

/* Columns of P2P_COPY_TRANSACTION. */
enum
{
	RP_LIST_TRANSACTION_XID,
	RP_LIST_TRANSACTION_STAMP,
};

/* Columns of P2P_COPY_SEQUENCES, the users' sequences on the donor. */
enum
{
	RP_LIST_SEQUENCE_SCHEMA,
	RP_LIST_SEQUENCE_NAME,
	RP_LIST_SEQUENCE_LAST_VALUE,
	RP_LIST_SEQUENCE_IS_CALLED,
};

/* Columns of P2P_COPY_MEMBERS, the other members from which a joining node can copy tables. */
enum
{
	RP_LIST_DONOR_ID,
	RP_LIST_DONOR_NAME,
	RP_LIST_DONOR_DSN,
};

/* Columns of P2P_COPY_LEFT_MEMBERS, the former members whose last seq is final. */
enum
{
	RP_LIST_LEFT_ID,
	RP_LIST_LEFT_EPOCH,
	RP_LIST_LEFT_SEQ,
	RP_LIST_LEFT_IS_DONE, /* membership/release.c */
};

/* Columns of P2P_COPY_HANDLERS, the rows of replp2p.get_table_handlers() on the donor. */
enum
{
	RP_LIST_HANDLER_AUTHOR_ID,
	RP_LIST_HANDLER_AUTHOR_EPOCH,
	RP_LIST_HANDLER_SERIAL,
	RP_LIST_HANDLER_SCHEMA,
	RP_LIST_HANDLER_TABLE,
	RP_LIST_HANDLER_COLUMN,
	RP_LIST_HANDLER_SETTING,
	RP_LIST_HANDLER_FUNCTION,
	RP_LIST_HANDLER_SEQ,
	RP_LIST_HANDLER_STAMP,
	RP_LIST_HANDLER_IS_SETTLED,
	RP_LIST_HANDLER_OWNER,
};

/* Columns of P2P_COPY_SCHEMA_CHANGES, the schema changes that the donor has applied. */
enum
{
	RP_LIST_CHANGE_ROW, /* the row of replp2p.schema_log, as JSON */
	RP_LIST_CHANGE_AUTHOR_ID,
	RP_LIST_CHANGE_AUTHOR_EPOCH,
	RP_LIST_CHANGE_XID,
	RP_LIST_CHANGE_NUMBER,
};

/*
 * Columns of P2P_COPY_ROLES, the commands that set up roles and the database (join/schema/roles.c).
 */
enum
{
	RP_LIST_ROLE_COMMAND,
	RP_LIST_ROLE_VERIFIER,
	RP_LIST_ROLE_IS_ADOPTED,
};

/* Columns of P2P_COPY_COLUMN_ORDERS, which lists the columns of inheriting tables in order. */
enum
{
	RP_LIST_ORDER_SCHEMA,
	RP_LIST_ORDER_TABLE,
	RP_LIST_ORDER_COLUMN,
};

/* Columns of P2P_COPY_EXTENSION_FACTS: the properties of objects on which rights depend. */
enum
{
	RP_LIST_FACT_EXTENSION,
	RP_LIST_FACT_VERSION,
	RP_LIST_FACT_TEXT, /* names the property and the object; empty in one row of each extension */
};

/* Columns of P2P_COPY_RIGHTS. The local classid, objid and objsubid follow. */
enum
{
	RP_LIST_RIGHTS_OBJECT,  /* kind and name */
	RP_LIST_RIGHTS_ORIGIN,  /* what has created it */
	RP_LIST_RIGHTS_VERSION, /* of its extension, or empty */
	RP_LIST_RIGHTS_OWNER,
	RP_LIST_RIGHTS_IS_SUPERUSER, /* the owner: "true" or "false" */
	RP_LIST_RIGHTS_ACL,     /* JSON: [[grantee, grantor, privilege, grantable], ...]; or empty */
	RP_LIST_RIGHTS_INITIAL, /* the same for pg_init_privs */
};

/* Columns of P2P_COPY_USER_MAPPINGS. */
enum
{
	RP_LIST_MAPPING_SERVER,
	RP_LIST_MAPPING_ROLE,
	RP_LIST_MAPPING_OPTIONS,
};

/* Columns of P2P_COPY_COMPARISONS; see RpComparisons in misread.h. */
enum
{
	RP_LIST_COMPARISON_OBJECT,
	RP_LIST_COMPARISON_OPERATOR,
};

/* Columns of the answer to P2P_COPY_BEGIN, which describes the donor's snapshot. */
enum
{
	RP_LIST_BEGIN_SNAPSHOT, /* the name under which the snapshot is exported */
	RP_LIST_BEGIN_VECTOR,
	RP_LIST_BEGIN_SEEN, /* the snapshot, as text of type pg_snapshot */
	RP_LIST_BEGIN_XMIN,
	RP_LIST_BEGIN_IS_JOINING, /* the donor knows that the asking node joins or rewinds */
};

/* Columns of the answers to P2P_COPY_OBJECTS and P2P_COPY_PRIVILEGES. */
enum
{
	RP_LIST_OBJECT_ADDRESS,
	RP_LIST_OBJECT_ACL, /* only in the second */
};

/* The beginnings of two further rows of P2P_COPY_OBJECTS. The rest of each is SQL. */
#define RP_LIST_DATABASE_OPTIONS "database options "
#define RP_LIST_DATABASE_COMMENT "database comment "
/* Further rows. The rest is JSON: a name; a table, "" for a schema, or null; the command for it. */
#define RP_LIST_PUBLICATION "publication command "

/* Columns of P2P_COPY_SCHEMA_FACTS, the result of rp_objects_described(). */
enum
{
	RP_LIST_DESCRIBED_NAME,
	RP_LIST_DESCRIBED_FACTS, /* text of an array */
};

#endif /* RP_TRANSFER_LIST_COLUMNS_H */
