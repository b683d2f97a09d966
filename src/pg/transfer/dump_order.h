/*
 * dump_order.h
 *	  Makes the output of pg_dump independent of the order of its objects.
 */
#ifndef RP_TRANSFER_DUMP_ORDER_H
#define RP_TRANSFER_DUMP_ORDER_H

#include "postgres.h"

/* Comments of pg_dump: before each object, and after the last one. */
#define RP_DUMP_OBJECT "-- Name: "
#define RP_DUMP_END "-- PostgreSQL database dump complete"

/*
 * Return a script of pg_dump with its objects in the order of their names, and without empty lines.
 * The result can be compared or hashed, but not executed.
 */
char *rp_dump_sorted(const char *script);

#endif /* RP_TRANSFER_DUMP_ORDER_H */
