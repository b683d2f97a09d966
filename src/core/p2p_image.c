/*
 * p2p_image.c
 *	  Codec of the image of a row; p2p_image.h has the format.
 *
 * A join and a repair copy images from other nodes. The reader accepts no other sequence of items,
 * so the description and the values always match.
 */
#include "p2p_image.h"

static const P2pVector no_deps = {0};

void
p2p_put_image(P2pWriter *w, const P2pImage *image)
{
	p2p_body_put_relation(w, &image->relation);
	p2p_body_put_begin(w, &(P2pBegin) {.seq = 1}, &no_deps, &no_deps);
	if (image->key_only)
		p2p_body_put_delete(w, 0);
	else
		p2p_body_put_insert(w, 0);
	for (uint32_t i = 0; i < image->relation.ncolumns; i++)
		p2p_body_put_value(w, &image->values[i]);
	p2p_body_put_commit(w);
}

/* Read the next item, and return whether it has this tag. */
static bool
next_is(P2pBodyReader *reader, P2pItem *item, P2pTag tag)
{
	return p2p_body_next(reader, item) == P2P_OK && item->tag == tag;
}

P2pStatus
p2p_image_parse(const void *bytes, size_t length, void *memory, P2pImage *image)
{
	P2pBodyReader reader;
	P2pItem item;

	p2p_body_reader_init(&reader, memory, bytes, length, &no_deps);
	if (!next_is(&reader, &item, P2P_TAG_RELATION))
		return P2P_CORRUPT;
	image->relation = item.relation;
	if (!next_is(&reader, &item, P2P_TAG_BEGIN) || p2p_body_next(&reader, &item) != P2P_OK)
		return P2P_CORRUPT;
	image->key_only = item.tag == P2P_TAG_DELETE;
	image->values = image->key_only ? reader.old_values : reader.new_values;
	if (!image->key_only && item.tag != P2P_TAG_INSERT)
		return P2P_CORRUPT;
	return next_is(&reader, &item, P2P_TAG_COMMIT) && p2p_body_next(&reader, &item) == P2P_END
			   ? P2P_OK
			   : P2P_CORRUPT;
}
