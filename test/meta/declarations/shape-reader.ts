/**
 * Converts the compiler's types to shapes. The types of the package are read in full. Those of the
 * language and of other packages are only named, because their updates are not ours to promise.
 */
import assert from "node:assert/strict";
import { type Node, SyntaxKind } from "typescript/unstable/ast";
import * as is from "typescript/unstable/ast/is";
import {
  type Checker,
  type Signature as CompilerSignature,
  type Symbol as CompilerSymbol,
  ModifierFlags,
  ObjectFlags,
  type Project,
  SignatureKind,
  SymbolFlags,
  type Type,
  TypeFlags,
} from "typescript/unstable/sync";
import type { ObjectShape, Shape, ShapeId, Signature, Slot, TermShape } from "./shapes.ts";

/** Two of the `CheckFlags` of the compiler, which its API does not export. */
const CHECKED_INSTANTIATED = 1;
const CHECKED_READONLY = 8;

export class ShapeReader {
  readonly shapes: Shape[] = [];
  readonly #project: Project;
  readonly #checker: Checker;
  readonly #ids = new Map<number, ShapeId>();

  constructor(project: Project) {
    this.#project = project;
    this.#checker = project.checker;
  }

  read(type: Type | undefined): ShapeId {
    assert(type !== undefined && !type.isErrorType(), "the declarations name an unknown type");
    const known = this.#ids.get(type.id);
    if (known !== undefined) return known;
    // The id comes first, because a type may contain itself.
    const id = this.#add(term("unread"));
    this.#ids.set(type.id, id);
    this.shapes[id] = this.#shapeOf(type);
    return id;
  }

  typeParametersOf(declaration: Node | undefined): readonly Slot[] {
    return childrenOf(declaration)
      .filter(is.isTypeParameterDeclaration)
      .map(({ name, constraint, defaultType }) => {
        const bounds = [constraint, defaultType].map((node) =>
          this.read(
            node ? this.#checker.getTypeFromTypeNode(node) : this.#checker.getUnknownType(),
          ),
        );
        const type = this.#add(term("bounds", bounds));
        return { name: name.text, type, isOptional: defaultType !== undefined, modifier: "" };
      });
  }

  /** Whether `export type` stands anywhere on the way from this export to its declaration. */
  isTypeOnly(symbol: CompilerSymbol): boolean {
    if ((symbol.flags & SymbolFlags.Alias) === 0) return false;
    const node = symbol.declarations[0]?.resolve();
    if (node !== undefined && is.isExportSpecifier(node)) {
      const statement = node.parent.parent;
      if (node.isTypeOnly || (is.isExportDeclaration(statement) && statement.isTypeOnly))
        return true;
    }
    const next = this.#checker.getImmediateAliasedSymbol(symbol);
    return next !== undefined && this.isTypeOnly(next);
  }

  #add(shape: Shape): ShapeId {
    return this.shapes.push(shape) - 1;
  }

  #all(types: readonly Type[]): readonly ShapeId[] {
    return types.map((type) => this.read(type));
  }

  #shapeOf(type: Type): Shape {
    if (type.isUnionType()) return { kind: "union", members: this.#all(type.getTypes()) };
    if (type.isIntersectionType()) {
      const members = type.getTypes();
      if (members.every((member) => this.#isPlainObject(member))) return this.#objectOf(type);
      return { kind: "intersection", members: this.#all(members) };
    }
    if (this.#isPlainObject(type)) return this.#objectOf(type);
    return type.isObjectType() ? this.#namedObjectOf(type) : this.#termOf(type);
  }

  /** Whether the fields of the type describe it. */
  #isPlainObject(type: Type): boolean {
    if (!type.isObjectType() || this.#isGenericMapping(type)) return false;
    if ((type.objectFlags & (ObjectFlags.Reference | ObjectFlags.ClassOrInterface)) === 0) {
      return !this.#isForeignValue(type);
    }
    // The instances of a generic type could be endless, so only its declaration is read.
    const isDeclaration = !type.isTypeReference() || type.getTarget() === type;
    return isDeclaration && !this.#isForeign(type.getSymbol());
  }

  /** The type of a class or module of another package, such as `typeof Error`. */
  #isForeignValue(type: Type): boolean {
    const symbol = type.getSymbol();
    const flags = SymbolFlags.Class | SymbolFlags.ValueModule;
    return symbol !== undefined && (symbol.flags & flags) !== 0 && this.#isForeign(symbol);
  }

  /** A mapped type whose keys are not known yet, such as `Partial<T>`. */
  #isGenericMapping(type: Type): boolean {
    if (!type.isObjectType() || (type.objectFlags & ObjectFlags.Mapped) === 0) return false;
    const { length: fields } = this.#checker.getPropertiesOfType(type);
    return fields + this.#checker.getIndexInfosOfType(type).length === 0;
  }

  #isForeign(symbol: CompilerSymbol | undefined): boolean {
    const path = symbol?.declarations[0]?.path;
    return path === undefined || path.includes("/node_modules/") || path.startsWith("bundled:");
  }

  #namedObjectOf(type: Type): TermShape {
    if (this.#isGenericMapping(type)) return this.#mappingOf(type);
    const symbol = type.getSymbol();
    if (!type.isTypeReference()) return term(symbol?.name ?? this.#checker.typeToString(type));
    const target = type.getTarget();
    const { length } = target.isClassOrInterface() ? target.getTypeParameters() : [];
    const given = this.#checker.getTypeArguments(type);
    if (target.isTupleType()) {
      const text = `${target.readonly ? "readonly " : ""}tuple(${target.elementFlags ?? ""})`;
      return term(text, this.#all(given.slice(0, target.elementFlags?.length ?? 0)));
    }
    if (!this.#isForeign(symbol)) {
      return term("instance", this.#all([target, ...given.slice(0, length)]));
    }
    // The defaults of another package's type are that package's own matter.
    const isOfLanguage = this.#isOfLanguage(symbol);
    return term(symbol?.name ?? "", isOfLanguage ? this.#all(given.slice(0, length)) : []);
  }

  #isOfLanguage(symbol: CompilerSymbol | undefined): boolean {
    const source = symbol?.declarations[0]?.resolve()?.getSourceFile();
    return source !== undefined && this.#project.program.isSourceFileDefaultLibrary(source);
  }

  /** The API does not show the inside of such a type, so its declaration is read instead. */
  #mappingOf(type: Type): TermShape {
    const given = this.#all(type.getAliasTypeArguments());
    const alias = type.getAliasSymbol();
    if (alias !== undefined && this.#isForeign(alias)) return term(alias.name, given);
    const node = type.getSymbol()?.declarations[0]?.resolve();
    assert(node !== undefined && is.isMappedTypeNode(node), "a mapped type has a declaration");
    const marks = [node.readonlyToken, node.questionToken].map((token) => token?.getText() ?? "");
    const parts = [node.typeParameter.constraint, node.nameType, node.type].flatMap((part) =>
      part === undefined ? [] : [this.read(this.#checker.getTypeFromTypeNode(part))],
    );
    return term(`mapped(${marks})`, [...parts, ...given]);
  }

  #termOf(type: Type): TermShape {
    if (type.isConditionalType()) {
      const test = [type.getCheckType(), type.getExtendsType()];
      return term("conditional", [...this.#all(test), ...this.#branchesOf(type)]);
    }
    if (type.isIndexedAccessType()) {
      return term("indexed", this.#all([type.getObjectType(), type.getIndexType()]));
    }
    if (type.isIndexType()) return term("keyof", this.#all([type.getTarget()]));
    if (type.isSubstitutionType()) return term("narrowed", this.#all([type.getBaseType()]));
    if (type.flags & TypeFlags.UniqueESSymbol) return term("unique symbol");
    return term(this.#checker.typeToString(type));
  }

  #branchesOf(type: Type): readonly ShapeId[] {
    assert(type.isConditionalType());
    return this.#all([type.getTrueType(), type.getFalseType()]);
  }

  #objectOf(type: Type): ObjectShape {
    const checker = this.#checker;
    const all = checker.getPropertiesOfType(type);
    const visible = all.filter((field) => !this.#isPrivate(field));
    const isClass = type.isObjectType() && (type.objectFlags & ObjectFlags.Class) !== 0;
    const isStaticSide = !isClass && ((type.getSymbol()?.flags ?? 0) & SymbolFlags.Class) !== 0;
    const indexes = checker.getIndexInfosOfType(type).map(({ keyType, valueType, isReadonly }) => ({
      name: `[${checker.typeToString(keyType)}]`,
      type: this.read(valueType),
      isOptional: false,
      modifier: isReadonly ? "readonly" : "",
    }));
    const signatures = (kind: SignatureKind): readonly Signature[] =>
      checker
        .getSignaturesOfType(type, kind)
        .filter(({ declaration }) => !hasModifier(declaration?.resolve(), ModifierFlags.Private))
        .map((signature) => this.#signatureOf(signature));
    const own = visible.filter((field) => !this.#isInheritedFromForeign(field, type));
    const bases = this.#foreignBasesOf(type);
    return {
      kind: "object",
      isSealed: isStaticSide || visible.length < all.length,
      fields: [...own.map((field) => this.#fieldOf(field)), ...indexes, ...bases],
      calls: signatures(SignatureKind.Call),
      constructors: signatures(SignatureKind.Construct),
    };
  }

  #isPrivate({ name, declarations }: CompilerSymbol): boolean {
    return name.includes("#") || hasModifier(declarations[0]?.resolve(), ModifierFlags.Private);
  }

  /** Such as `stack` of an error. `#foreignBasesOf` names the base type instead. */
  #isInheritedFromForeign(field: CompilerSymbol, owner: Type): boolean {
    const isMapped = owner.isObjectType() && (owner.objectFlags & ObjectFlags.Mapped) !== 0;
    return !isMapped && field.declarations.length > 0 && this.#isForeign(field);
  }

  #foreignBasesOf(type: Type): readonly Slot[] {
    const declared = type.isTypeReference() ? type.getTarget() : type;
    const bases = declared.isClassOrInterface() ? (declared.getBaseTypes() ?? []) : [];
    return bases.flatMap((base) => {
      const symbol = base.getSymbol();
      const isNamed = symbol !== undefined && (symbol.flags & SymbolFlags.TypeLiteral) === 0;
      if (!isNamed || !this.#isForeign(symbol)) return this.#foreignBasesOf(base);
      const name = `extends ${symbol.name}`;
      return [{ name, type: this.read(base), isOptional: false, modifier: "" }];
    });
  }

  #fieldOf(field: CompilerSymbol): Slot {
    const { flags, checkFlags, declarations } = field;
    const declaration = declarations[0]?.resolve();
    const isGetter = (flags & SymbolFlags.Accessor) === SymbolFlags.GetAccessor;
    const isDerived = (checkFlags & ~CHECKED_INSTANTIATED & ~CHECKED_READONLY) !== 0;
    const isDeclaredReadonly = !isDerived && hasModifier(declaration, ModifierFlags.Readonly);
    const isReadonly = isGetter || isDeclaredReadonly || (checkFlags & CHECKED_READONLY) !== 0;
    const isProtected = hasModifier(declaration, ModifierFlags.Protected);
    return {
      // The name of a field such as `[Symbol.iterator]` ends with a number of this run.
      name: field.name.replace(/^.*@(\w+)@\d+$/u, "[$1]"),
      type: this.read(this.#checker.getTypeOfSymbol(field)),
      isOptional: (flags & SymbolFlags.Optional) !== 0,
      modifier: `${isProtected ? "protected " : ""}${isReadonly ? "readonly" : ""}`,
    };
  }

  #signatureOf(signature: CompilerSignature): Signature {
    const checker = this.#checker;
    const parameters = signature.getParameters().map((parameter): Slot => {
      const node = parameter.declarations[0]?.resolve();
      const kinds = childrenOf(node).map(({ kind }) => kind);
      const isRest = kinds.includes(SyntaxKind.DotDotDotToken);
      return {
        name: parameter.name,
        type: this.read(checker.getTypeOfSymbol(parameter)),
        isOptional: isRest || kinds.includes(SyntaxKind.QuestionToken),
        modifier: isRest ? "..." : "",
      };
    });
    const narrowed = checker.getTypePredicateOfSignature(signature)?.type;
    const result =
      narrowed === undefined
        ? this.read(checker.getReturnTypeOfSignature(signature))
        : this.#add(term("is", [this.read(narrowed)]));
    const typeParameters = this.typeParametersOf(signature.declaration?.resolve());
    return { typeParameters, parameters, result };
  }
}

function term(text: string, parts: readonly ShapeId[] = []): TermShape {
  return { kind: "term", text, parts };
}

function childrenOf(node: Node | undefined): readonly Node[] {
  const children: Node[] = [];
  node?.forEachChild((child) => void children.push(child));
  return children;
}

function hasModifier(node: Node | undefined, modifier: ModifierFlags): boolean {
  const flags = node !== undefined && "modifierFlags" in node ? Number(node.modifierFlags) : 0;
  return (flags & modifier) !== 0;
}
