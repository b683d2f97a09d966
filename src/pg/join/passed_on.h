/*
 * passed_on.h
 *	  Copies the privileges that roles without tables have granted, for a node that joins again.
 */
#ifndef RP_JOIN_PASSED_ON_H
#define RP_JOIN_PASSED_ON_H

#include "postgres.h"

/*
 * Give relations the privileges of the sponsor, where only roles without tables have made them
 * different. The arguments are the dumps of both schemas. Returns whether it has changed anything.
 * In a write.
 */
bool rp_join_passed_on_take(const char *here, const char *there);

#endif /* RP_JOIN_PASSED_ON_H */
