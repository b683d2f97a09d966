/*
 * appended.h
 *	  Brings a table without a key up to date, if both sides have only inserted into it.
 */
#ifndef RP_JOIN_DIFFERENCES_APPENDED_H
#define RP_JOIN_DIFFERENCES_APPENDED_H

#include "postgres.h"

#include "join/differences/since.h"

/*
 * Make such a table equal to that of the sponsor, save its unsent rows, and add the number of
 * replaced rows to *rows. Returns false, and changes nothing, for any other table. In a write.
 */
bool rp_appended_copy(const RpSince *since, uint64 *rows);

#endif /* RP_JOIN_DIFFERENCES_APPENDED_H */
