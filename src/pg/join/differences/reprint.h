/*
 * reprint.h
 *	  Decides whether the SQL that two servers have printed for an object says the same.
 */
#ifndef RP_JOIN_DIFFERENCES_REPRINT_H
#define RP_JOIN_DIFFERENCES_REPRINT_H

#include "schema/facts/objects.h"

/*
 * Return whether two facts of SQL about a local object say the same. Returns false if this server
 * cannot parse one. Call this in a write. It leaves the conditions of domains off (domains.h).
 */
bool rp_reprints_agree(const RpSchemaObject *object, const char *ours, const char *theirs);

#endif /* RP_JOIN_DIFFERENCES_REPRINT_H */
