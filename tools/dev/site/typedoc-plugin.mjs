// Fits TypeDoc's Markdown to the site.
import { Converter } from 'typedoc';
import { MemberRouter } from 'typedoc-plugin-markdown';

/** VitePress would take `Index.md`, the page of a type named `Index`, for the index of its folder. */
class SiteRouter extends MemberRouter {
  getIdealBaseName(reflection) {
    return super.getIdealBaseName(reflection).replace(/\/Index$/, '/Index-type');
  }
}

/** Puts the class of `@throws {Class} when …` into the text, since the Markdown theme shows only the text. */
function nameThrownClasses(_context, { comment }) {
  for (const tag of comment?.getTags('@throws') ?? []) {
    if (tag.typeAnnotation === undefined) continue;
    tag.content.unshift({ kind: 'code', text: `\`${tag.typeAnnotation.slice(1, -1)}\`` }, { kind: 'text', text: ' ' });
    tag.typeAnnotation = undefined;
  }
}

/** A destructured parameter has no name in the source, and TypeDoc calls it `__namedParameters`. */
function nameDestructured(_context, parameter) {
  if (parameter.name !== '__namedParameters') return;
  parameter.name = parameter.type?.name?.replace(/^./, (first) => first.toLowerCase()) ?? 'options';
}

/** @param {import('typedoc').Application} application */
export function load(application) {
  application.renderer.defineRouter('site', SiteRouter);
  application.converter.on(Converter.EVENT_RESOLVE, nameThrownClasses);
  application.converter.on(Converter.EVENT_RESOLVE, nameDestructured);
}
