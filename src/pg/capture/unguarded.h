/*
 * unguarded.h
 *	  Finds the changes that were made while the server ran without the library.
 */
#ifndef RP_CAPTURE_UNGUARDED_H
#define RP_CAPTURE_UNGUARDED_H

#include "postgres.h"

#include "access/xlogreader.h"
#include "utils/relcache.h"

#include "node/shmem.h"

/*
 * Load the gaps. If `is_first`, no client could write since the start of the server, and a gap ends
 * here. Capture holds its slot.
 */
void rp_unguarded_open(bool is_first);
/* Look at a record of the resource manager XLOG that is new to the change log. */
void rp_unguarded_follow(XLogReaderState *reader);
/*
 * Check a decoded change of a replicated table, whose record is at `lsn`. If it must not be sent,
 * set RP_FAULT_UNGUARDED, and raise an ERROR.
 */
void rp_unguarded_check(RpNode *node, Relation table, XLogRecPtr lsn);

/* Return SQL for the tables that were changed in a gap: rows of (regclass, time of the finding). */
const char *rp_unguarded_tables_sql(void);

#endif /* RP_CAPTURE_UNGUARDED_H */
