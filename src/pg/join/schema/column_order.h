/*
 * column_order.h
 *	  Creates an inheritance child with the column order that it has on the sponsor.
 */
#ifndef RP_JOIN_SCHEMA_COLUMN_ORDER_H
#define RP_JOIN_SCHEMA_COLUMN_ORDER_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "transfer/donor_session.h"

/*
 * Create an inheritance child with the column order that it has on the sponsor. Acts only if the
 * statement is a CREATE TABLE that would produce a different order, and returns whether it has
 * created the table. orders is the sponsor's answer to P2P_COPY_COLUMN_ORDERS. Needs a connection
 * to SPI.
 */
bool rp_join_create_ordered(const char *text, const Node *statement, const RpJoinRows *orders);

#endif /* RP_JOIN_SCHEMA_COLUMN_ORDER_H */
