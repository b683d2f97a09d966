/*
 * now.h
 *	  Sets the time that now() and statement_timestamp() return.
 */
#ifndef RP_SERVER_NOW_H
#define RP_SERVER_NOW_H

#include "postgres.h"

#include "datatype/timestamp.h"

/*
 * Make now() return `transaction`, and statement_timestamp() return `statement`, until the current
 * transaction ends.
 */
void rp_now_set(TimestampTz transaction, TimestampTz statement);

#endif /* RP_SERVER_NOW_H */
