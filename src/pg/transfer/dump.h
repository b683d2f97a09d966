/*
 * dump.h
 *	  Runs pg_dump on this database, for a joining node.
 */
#ifndef RP_TRANSFER_DUMP_H
#define RP_TRANSFER_DUMP_H

#include "postgres.h"

#include "link/answer.h"

/* The sections of pg_dump that have the schema. */
typedef enum RpDumpSection
{
	RP_DUMP_PRE_DATA,
	RP_DUMP_POST_DATA
} RpDumpSection;

/*
 * Run pg_dump on this database, and return one section of the schema. `snapshot` is the name of the
 * exported snapshot to dump. The result is palloc'd SQL without psql commands. While pg_dump runs,
 * this sends keepalives on `answer`, so that the peer does not time out. RP_DUMP_PRE_DATA ends with
 * statements for properties of extensions that pg_dump omits. Call this in a transaction.
 */
char *rp_dump_section(RpCopyAnswer *answer, RpDumpSection section, const char *snapshot);
/* Check that pg_dump works here. Returns NULL, or the reason why it fails (palloc'd). */
char *rp_dump_check(void);

#endif /* RP_TRANSFER_DUMP_H */
