// Show the sections that contain all words of the query in place of the page. Matches in a heading
// come first. The search page of MkDocs needs a web server; this one also works from a folder.
const EXCERPT_LENGTH = 240;
const query = new URLSearchParams(location.search).get('q') ?? '';
const words = query.toLowerCase().match(/\w+/g);

const element = (tag, textContent) => Object.assign(document.createElement(tag), { textContent });
const matches = text => words.filter(word => text.toLowerCase().includes(word)).length;

function result(section) {
	const link = element('a', `${section.title} (${section.location.split('.')[0]})`);
	const start = Math.max(0, section.text.toLowerCase().indexOf(words[0]) - EXCERPT_LENGTH / 3);
	const paragraph = element('p', section.text.slice(start, start + EXCERPT_LENGTH));

	link.href = section.location;
	paragraph.prepend(link, element('br'));
	return paragraph;
}

if (words) {
	const found = sections
		.filter(section => matches(`${section.title} ${section.text}`) === words.length)
		.sort((a, b) => matches(b.title) - matches(a.title));

	document.querySelector('input').value = query;
	document.querySelector('main').replaceChildren(
		element('h1', `Sections found: ${found.length}`), ...found.map(result));
}
