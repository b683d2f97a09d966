/*
 * environment.h
 *	  The versions of extensions and collations, and the settings that should be equal on all nodes.
 */
#ifndef RP_COMPARE_ENVIRONMENT_H
#define RP_COMPARE_ENVIRONMENT_H

#include "postgres.h"

#include "compare/differences.h"

/*
 * The query for the parts of a database's environment: their names and versions. Any role can run
 * it on any supported server. `wanted` is an array with the names of further parts, which the
 * database does not use yet.
 *
 * A collation has the version that the library reports now, not the one that was recorded. The
 * files of an extension count, because a new library is used before ALTER EXTENSION UPDATE.
 * A setting of the database is replicated, and an old process has an old value of it.
 */
/* clang-format off */
#define RP_ENVIRONMENT_SQL(wanted) \
	"SELECT part, coalesce(installed_version, default_version)" \
	"  || CASE WHEN default_version <> installed_version" \
	"   THEN ' with the files of ' || default_version ELSE '' END" \
	" FROM pg_available_extensions, concat('extension ', quote_ident(name)) part" \
	" WHERE name <> 'replp2p' AND (installed_version IS NOT NULL OR part = ANY (" wanted "))" \
	" UNION ALL SELECT part, coalesce(pg_collation_actual_version(oid), 'none')" \
	" FROM pg_collation, format('collation %s.%I', collnamespace::regnamespace, collname) part" \
	" WHERE collprovider <> 'd' AND collnamespace::regnamespace::text !~ '^pg_temp_'" \
	"  AND collencoding IN (-1, pg_char_to_encoding(getdatabaseencoding()))" \
	"  AND (part = ANY (" wanted ") OR oid IN (SELECT attcollation FROM pg_attribute" \
	"   UNION SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_collation'::regclass))" \
	" UNION ALL SELECT 'the default collation'," \
	"  coalesce(pg_database_collation_actual_version(oid), 'none')" \
	" FROM pg_database WHERE datname = current_database()" \
	" UNION ALL SELECT 'setting ' || name, setting FROM pg_show_all_settings()" \
	" WHERE name IN ('block_size', 'default_toast_compression', 'max_identifier_length')" \
	"  AND source <> 'database'" \
	" ORDER BY 1"
/* clang-format on */

/* What to do about a part that differs. */
#define RP_ENVIRONMENT_HINT \
	"Give all nodes the same packages and settings, and run ALTER EXTENSION ... UPDATE where an " \
	"extension is older. Until then, the nodes can compute indexes and generated columns " \
	"differently. replp2p.verify() finds the rows that this affects."

/* A part of the environment, such as "extension citext". */
typedef struct RpPart
{
	const char *name;
	const char *there; /* its version on another node */
	const char *here;  /* its version here; NULL if this server lacks it */
} RpPart;

/* Add a part of another node to a list of RpPart. The texts are copied. */
List *rp_environment_add(List *parts, const char *name, const char *version);
/* Set the field `here` of another node's parts, and return those that differ or are missing. */
List *rp_environment_compare(List *parts);
/* Return the parts of this node's profile, in the order of strcmp(). Only `here` is set. */
List *rp_profile_read(void);
/*
 * Return the environment or the profile of the member `other`. Returns NIL if it has not answered,
 * with the reason in other->error.
 */
List *rp_environment_ask(RpNode *node, const RpIdentity *me, RpOther *other, P2pCompareWhat what);
/* Answer another member's request P2P_COMPARE_ENVIRONMENT or P2P_COMPARE_PROFILE. */
void rp_serve_environment(RpNode *node, P2pCompareWhat what, StringInfo reply);

#endif /* RP_COMPARE_ENVIRONMENT_H */
