/*
 * dump.h
 *	  Runs pg_dump on this database, for a joining node.
 */
#ifndef RP_TRANSFER_DUMP_H
#define RP_TRANSFER_DUMP_H

#include "postgres.h"

#include "link/answer.h"

/*
 * Return a section of the schema ("pre-data" or "post-data") as pg_dump writes it in an exported
 * snapshot: only SQL, palloc'd. While pg_dump runs, this sends keepalives on `answer`, so that the
 * peer does not time out.
 */
char *rp_dump_section(RpCopyAnswer *answer, const char *section, const char *snapshot);
/* Check that pg_dump works here. Returns NULL, or the reason why it fails (palloc'd). */
char *rp_dump_check(void);

#endif /* RP_TRANSFER_DUMP_H */
