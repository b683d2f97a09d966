/*
 * enum_values.c
 *	  Lets a transaction use the values that it has added to enums.
 *
 * The server refuses these until the commit, because an index would keep such a value after a
 * rollback, and could then not compare it. So the caller must give each index that can contain the
 * value a new file, which a rollback removes.
 *
 * Relies on: AtEOXact_Enum() only forgets the list of new values.
 * If a server differs: the use of a value fails with "unsafe use of new value".
 * Test: t/leader/void_schemas.pl.
 *
 * Called by join/differences/replay.c.
 */
#include "postgres.h"

#include "catalog/pg_enum.h"

#include "server/enum_values.h"

void
rp_enum_values_allow(void)
{
	AtEOXact_Enum();
}
